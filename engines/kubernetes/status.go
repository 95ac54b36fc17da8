package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	v1 "k8s.io/api/core/v1"

	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine/plugin"
)

// hopeless returns an error if a pod that is not running yet never will. waited is the time since the pod's creation or, if a
// pull has failed, since the first failed pull.
func hopeless(p *v1.Pod, waited, scheduleTimeout time.Duration) error {
	if why := ending(p); why != "" {
		problem := &plugin.Problem{Code: diagnostics.EngineStart, Text: "the pod has ended: " + why}
		if p.DeletionTimestamp != nil || p.Status.Reason == "Evicted" { // a new pod may well run
			problem.Code = diagnostics.NodePodGone
		}
		return problem
	}
	if c := unscheduled(p); c != nil && waited > scheduleTimeout {
		return &plugin.Problem{Code: diagnostics.EngineStart, Text: fmt.Sprintf("the pod has not been scheduled in %v: %s", scheduleTimeout, c.Message), Details: []string{
			`an autoscaler needs minutes to add a node: schedule_timeout = "10m" in [kubernetes] waits for it`,
			"the pod is for " + p.Spec.NodeSelector["kubernetes.io/arch"] + ", as the test binary is: GOARCH builds for another architecture",
		}}
	}
	for _, c := range p.Status.ContainerStatuses {
		w := c.State.Waiting
		if w == nil {
			continue
		}
		switch w.Reason {
		case "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "ErrImagePull":
			problem := &plugin.Problem{Code: diagnostics.EngineImage, Text: text(w.Reason, w.Message), Details: []string{"image: " + p.Spec.Containers[0].Image}}
			if !retriesPull(p) || noSuchImage.MatchString(w.Message) {
				return problem
			}
			if waited > scheduleTimeout {
				problem.Details = append(problem.Details, fmt.Sprintf("the kubelet has retried for %v: schedule_timeout in [kubernetes] waits longer", scheduleTimeout))
				return problem
			}
		case "CreateContainerConfigError", "CreateContainerError", "RunContainerError":
			return &plugin.Problem{Code: diagnostics.EngineStart, Text: text(w.Reason, w.Message)}
		}
	}
	return nil
}

// noSuchImage matches the errors of containerd, CRI-O and Docker when the registry reports that an image does not exist.
var noSuchImage = regexp.MustCompile(`code = NotFound|: not found|manifest unknown|repository does not exist`)

// retriesPull reports whether a pull has failed, and the kubelet is going to try again.
func retriesPull(p *v1.Pod) bool {
	return slices.ContainsFunc(p.Status.ContainerStatuses, func(c v1.ContainerStatus) bool {
		w := c.State.Waiting
		return w != nil && (w.Reason == "ErrImagePull" || w.Reason == "ImagePullBackOff")
	})
}

// unscheduled returns the condition that says why the scheduler has found no node for a pod, or nil.
func unscheduled(p *v1.Pod) *v1.PodCondition {
	for _, c := range p.Status.Conditions {
		if c.Type == v1.PodScheduled && c.Status == v1.ConditionFalse {
			return &c
		}
	}
	return nil
}

// ending says why a pod has ended; "" if it has not.
func ending(p *v1.Pod) string {
	for _, c := range p.Status.ContainerStatuses {
		if t := c.State.Terminated; t != nil {
			return text(p.Status.Reason, p.Status.Message, t.Reason, words(t.Message), status(t.ExitCode))
		}
	}
	if p.Status.Phase == v1.PodFailed || p.Status.Phase == v1.PodSucceeded {
		return text(string(p.Status.Phase), p.Status.Reason, p.Status.Message)
	}
	if p.DeletionTimestamp != nil {
		return "somebody deletes it"
	}
	return ""
}

// words returns the human-readable lines of a text. An agent's last messages are mixed with the binary data that it has sent to
// the test process.
func words(text string) string {
	var lines []string
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if !strings.ContainsFunc(line, func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) && r != '\t' }) {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "\n")
}
