// Reads YAML documents from standard input into the Prometheus operator's published types, and prints their kinds.
// A field that the types do not have, or a value of another type, is an error.
package main

import (
	"bytes"
	"fmt"
	"io"
	"os"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func main() {
	input, err := io.ReadAll(os.Stdin)
	must(err)
	for _, document := range bytes.Split(input, []byte("\n---\n")) {
		var head struct{ APIVersion, Kind string }
		must(yaml.Unmarshal(document, &head))
		object := map[string]any{"PodMonitor": &monitoring.PodMonitor{}, "PrometheusRule": &monitoring.PrometheusRule{}}[head.Kind]
		if object == nil || head.APIVersion != monitoring.SchemeGroupVersion.String() {
			must(fmt.Errorf("unknown kind %s %s", head.APIVersion, head.Kind))
		}
		text, err := yaml.YAMLToJSONStrict(document)
		must(err)
		faults, err := json.UnmarshalStrict(text, object)
		must(err)
		for _, fault := range faults {
			must(fault)
		}
		fmt.Println(head.Kind)
	}
}
