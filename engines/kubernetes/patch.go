package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	v1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/yaml"
)

// patched applies a strategic merge patch in YAML or JSON, as kubectl patch does. An unknown field is an error, and so is a
// change to the name, the namespace or the labels by which the engine finds its pods.
func patched(pod *v1.Pod, patch string) (*v1.Pod, error) {
	changes, err := yaml.YAMLToJSONStrict([]byte(patch))
	if err != nil {
		return nil, err
	}
	original, err := json.Marshal(pod)
	if err != nil {
		return nil, err
	}
	merged, err := strategicpatch.StrategicMergePatch(original, changes, pod)
	if err != nil {
		return nil, err
	}
	result := new(v1.Pod)
	if err := yaml.UnmarshalStrict(merged, result); err != nil {
		return nil, err
	}
	if result.Name != "" || result.Namespace != "" {
		return nil, errors.New("it sets the name or the namespace: remove that, and use kubernetes.namespace")
	}
	for _, label := range slices.Sorted(maps.Keys(pod.Labels)) {
		if result.Labels[label] != pod.Labels[label] {
			return nil, fmt.Errorf("it changes the label %s, which cleanup relies on: use another label", label)
		}
	}
	// A second container would keep the pod running after its stream has ended.
	if c := result.Spec.Containers; len(c) != 1 || c[0].Name != container {
		return nil, fmt.Errorf("a pod has one container: call it %q, and put sidecars into initContainers", container)
	}
	return result, nil
}
