// Command neighbors runs the software that users have next to Consul, for the end-to-end tests. Each subcommand imports the
// real project as a library, reaches the cluster through KUBECONFIG, and opens no port. See tests/e2e/support/neighbors/lib.sh.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

var subcommands = map[string]func(ctx context.Context, arguments []string) error{
	"cert-manager": runCertManager,
	"enforcer":     runEnforcer,
	"flux":         runFlux,
}

func clusterConfig() (*rest.Config, error) {
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err != nil {
		return nil, fmt.Errorf("cannot read KUBECONFIG: %w", err)
	}
	config.QPS = -1 // The API server limits its clients itself.
	return config, nil
}

func main() {
	if len(os.Args) < 2 || subcommands[os.Args[1]] == nil {
		fmt.Fprintln(os.Stderr, "usage: neighbors cert-manager|enforcer|flux [OPTION...]")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if err := subcommands[os.Args[1]](ctx, os.Args[2:]); err != nil {
		fmt.Fprintf(os.Stderr, "neighbors %s: %v\n", os.Args[1], err)
		os.Exit(1)
	}
}
