package bootstrap

import (
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/requirement"
)

// Effective returns what a test needs, according to its plan and the options of the current call. The plan covers all calls of a
// test, so one call may ask for less. A call may also name ports and timeouts that the analyzer could not see.
func Effective(plan, options requirement.Requirement) (requirement.Requirement, error) {
	if plan.Groups != nil && options.Groups != nil {
		return effectiveGroups(plan, options)
	}
	for _, p := range options.Ports {
		if !slices.Contains(plan.Ports, p) {
			plan.Ports = append(slices.Clone(plan.Ports), p)
		}
	}
	options.Ports = nil
	if options.Min != 0 {
		plan.Min = 0
	}
	if options.Nodes != 0 && plan.Min > options.Nodes {
		plan.Min = 0
	}
	if options.Timeout != 0 {
		plan.Timeout = 0
	}
	r, err := needs.Merge(plan, options)
	if err != nil {
		return r, err
	}
	return r, needs.Validate(r)
}

// effectiveGroups implements Effective if both the plan and the options name groups. A call may name fewer groups than the plan,
// and still gets all of the plan's groups.
func effectiveGroups(plan, options requirement.Requirement) (requirement.Requirement, error) {
	plan.Groups = slices.Clone(plan.Groups)
	var others []requirement.Group
	for _, o := range options.Groups {
		i := slices.IndexFunc(plan.Groups, func(g requirement.Group) bool { return g.Name == o.Name })
		if i < 0 {
			others = append(others, o)
			continue
		}
		// A part is validated as a whole cluster, which cannot be late.
		late := plan.Groups[i].Late || o.Late
		plan.Groups[i].Late, o.Late = false, false
		part, err := Effective(needs.Part(plan.Groups[i]), needs.Part(o))
		part.Late = late
		if err != nil {
			return plan, fmt.Errorf("group %s: %w", o.Name, err)
		}
		plan.Groups[i] = needs.GroupOf(o.Name, part)
	}
	options.Groups = others
	if others != nil { // the plan lacks these groups: Merge reports that
		return needs.Merge(plan, options)
	}
	return Effective(plan, options)
}

// Describe formats a requirement for messages. size is the actual number of nodes, or 0.
func Describe(r requirement.Requirement, size int) string {
	text := needs.Format(r)
	if text == "" {
		text = "no particular size"
	}
	if size > 0 && size != r.Nodes {
		text += fmt.Sprintf(" (%d nodes)", size)
	}
	return text
}
