package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/distkit/dist/internal/testenv/podstory"
)

func TestSearchInPods(t *testing.T) {
	needKubernetes(t)
	repository, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	distkit, namespace := filepath.Join(t.TempDir(), "distkit"), namespace(t)
	if out, err := exec.Command("go", "build", "-C", repository, "-o", distkit, "./cmd/distkit").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	podstory.Run(t, distkit, repository, t.TempDir(), podstory.Cluster{
		Env: []string{"DIST_KUBERNETES_NAMESPACE=" + namespace, "DIST_KUBERNETES_PATCH=metadata: {annotations: {team: storage}}"},
		Pods: func() (names []string) {
			pods, err := client.List(t.Context(), namespace, "dist.run")
			if err != nil {
				t.Error(err)
			}
			for _, p := range pods {
				if cpu := p.Spec.Containers[0].Resources.Requests.Cpu(); cpu.MilliValue() != 900 || p.Annotations["team"] != "storage" {
					t.Errorf("a pod requests %v CPUs and has the annotations %v, want its limit and those of the patch", cpu, p.Annotations)
				}
				names = append(names, p.Name)
			}
			return names
		},
		Delete: func(pod string) {
			if err := client.Delete(t.Context(), namespace, pod); err != nil {
				t.Error(err)
			}
		},
	})
}
