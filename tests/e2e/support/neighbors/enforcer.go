package main

import (
	"context"
	"flag"

	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/klog/v2"
	"sigs.k8s.io/kube-network-policies/pkg/networkpolicy"
)

// runEnforcer runs kube-network-policies on a node until ctx is canceled. It accepts or drops each packet in a netfilter
// queue according to the NetworkPolicies of one namespace. With -v 2 it logs each verdict.
func runEnforcer(ctx context.Context, arguments []string) error {
	// No pod runs on a node of this name, so the library's own nftables rules match no packet. Not every kernel accepts
	// those rules; the caller feeds the queue with an iptables rule instead.
	settings := networkpolicy.Config{NodeName: "none"}
	flags := flag.NewFlagSet("enforcer", flag.ExitOnError)
	namespace := flags.String("namespace", "default", "the namespace whose policies are enforced")
	flags.IntVar(&settings.QueueID, "queue", 100, "the number of the netfilter queue")
	klog.InitFlags(flags)
	if err := flags.Parse(arguments); err != nil {
		return err
	}

	config, err := clusterConfig()
	if err != nil {
		return err
	}
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	everywhere := informers.NewSharedInformerFactory(client, 0)
	inNamespace := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithNamespace(*namespace))
	enforcer, err := networkpolicy.NewController(client, inNamespace.Networking().V1().NetworkPolicies(),
		everywhere.Core().V1().Namespaces(), everywhere.Core().V1().Pods(), nil, nil, nil, nil, settings)
	if err != nil {
		return err
	}
	everywhere.Start(ctx.Done())
	inNamespace.Start(ctx.Done())
	return enforcer.Run(ctx)
}
