package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/fluxcd/cli-utils/pkg/kstatus/polling"
	"github.com/fluxcd/cli-utils/pkg/object"
	"github.com/fluxcd/pkg/ssa"
	"github.com/fluxcd/pkg/ssa/normalize"
	"github.com/fluxcd/pkg/ssa/utils"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// The identity of kustomize-controller, and the Kustomization of the manual's recipe.
const (
	fluxManager            = "kustomize-controller"
	fluxGroup              = "kustomize.toolkit.fluxcd.io"
	kustomizationName      = "consul"
	kustomizationNamespace = "flux-system"
)

// runFlux performs one reconciliation with Flux's apply engine: it applies a file, prunes the objects that only the previous
// file had, and prints what happened to each object. The options are those that kustomize-controller passes to the engine.
// The controller itself, and therefore kustomize and postBuild, do not run.
func runFlux(ctx context.Context, arguments []string) error {
	flags := flag.NewFlagSet("flux", flag.ExitOnError)
	file := flags.String("file", "", "the manifests to apply")
	inventory := flags.String("inventory", "", "a file that keeps the manifests of the previous reconciliation")
	timeout := flags.Duration("wait", 0, "how long to wait for the objects to become ready")
	if err := flags.Parse(arguments); err != nil {
		return err
	}

	manifests, err := os.ReadFile(*file)
	if err != nil {
		return err
	}
	manager, err := newResourceManager()
	if err != nil {
		return err
	}
	applied, err := apply(ctx, manager, manifests)
	if err != nil {
		return err
	}
	if err := prune(ctx, manager, *inventory, applied.ToObjMetadataSet()); err != nil {
		return err
	}
	if err := os.WriteFile(*inventory, manifests, 0o600); err != nil {
		return err
	}
	if *timeout == 0 {
		return nil
	}
	return manager.WaitForSetWithContext(ctx, applied.ToObjMetadataSet(), ssa.WaitOptions{Interval: time.Second, Timeout: *timeout})
}

func newResourceManager() (*ssa.ResourceManager, error) {
	config, err := clusterConfig()
	if err != nil {
		return nil, err
	}
	cluster, err := client.New(config, client.Options{})
	if err != nil {
		return nil, err
	}
	poller := polling.NewStatusPoller(cluster, cluster.RESTMapper(), polling.Options{})
	return ssa.NewResourceManager(cluster, poller, ssa.Owner{Field: fluxManager, Group: fluxGroup}), nil
}

func apply(ctx context.Context, manager *ssa.ResourceManager, manifests []byte) (*ssa.ChangeSet, error) {
	objects, err := utils.ReadObjects(bytes.NewReader(manifests))
	if err != nil {
		return nil, err
	}
	if err := normalize.UnstructuredList(objects); err != nil {
		return nil, err
	}
	manager.SetOwnerLabels(objects, kustomizationName, kustomizationNamespace)

	options := ssa.DefaultApplyOptions()
	options.ExclusionSelector = map[string]string{fluxGroup + "/reconcile": "disabled", fluxGroup + "/ssa": "Ignore"}
	options.IfNotPresentSelector = map[string]string{fluxGroup + "/ssa": "IfNotPresent"}
	options.ForceSelector = map[string]string{fluxGroup + "/force": "enabled"}
	options.Cleanup = ssa.ApplyCleanupOptions{
		Annotations: []string{corev1.LastAppliedConfigAnnotation},
		Exclusions:  map[string]string{fluxGroup + "/ssa": "Merge"},
		// The engine takes over the fields of every manager whose name starts with one of these names.
		FieldManagers: []ssa.FieldManager{
			{Name: "kubectl", OperationType: metav1.ManagedFieldsOperationApply},
			{Name: "kubectl", OperationType: metav1.ManagedFieldsOperationUpdate},
			{Name: "before-first-apply", OperationType: metav1.ManagedFieldsOperationUpdate},
			{Name: fluxManager, OperationType: metav1.ManagedFieldsOperationUpdate},
		},
	}
	changes, err := manager.ApplyAllStaged(ctx, objects, options)
	printChanges(changes)
	return changes, err
}

func prune(ctx context.Context, manager *ssa.ResourceManager, inventory string, kept object.ObjMetadataSet) error {
	manifests, err := os.ReadFile(inventory)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	previous, err := utils.ReadObjects(bytes.NewReader(manifests))
	if err != nil {
		return err
	}
	var stale []*unstructured.Unstructured
	for _, candidate := range previous {
		if !kept.Contains(object.UnstructuredToObjMetadata(candidate)) {
			stale = append(stale, candidate)
		}
	}

	options := ssa.DefaultDeleteOptions()
	options.Inclusions = manager.GetOwnerLabels(kustomizationName, kustomizationNamespace)
	options.Exclusions = map[string]string{fluxGroup + "/prune": "disabled", fluxGroup + "/reconcile": "disabled"}
	changes, err := manager.DeleteAll(ctx, stale, options)
	printChanges(changes)
	return err
}

func printChanges(changes *ssa.ChangeSet) {
	if changes == nil {
		return
	}
	for _, change := range changes.Entries {
		fmt.Println(change)
	}
}
