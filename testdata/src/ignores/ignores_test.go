package ignores

import (
	"testing"

	"github.com/distkit/dist"
)

// Above, in the same comment as a directive or not, in any order.
//
//dist:ignore unused the plugin asks for the cluster
//dist:nodes=3
func TestAbove(t *testing.T) {}

//dist:nodes=3
//dist:ignore unused the plugin asks for the cluster
func TestBelow(t *testing.T) {}

func TestStatement(t *testing.T) {
	//dist:ignore beforeparallel all tests here are parallel
	dist.Require(t)
	t.Parallel()
}

func TestLine(t *testing.T) {
	dist.Require(t) //dist:ignore beforeparallel all tests here are parallel
	t.Parallel()
}

// Only that finding, and only there.
func TestNext(t *testing.T) {
	_ = 1 //dist:ignore beforeparallel the line below is another one // want `there is no finding beforeparallel here: remove the ignore \[badignore\]`

	dist.Require(t) //dist:ignore unused another finding // want `dist.Require before t.Parallel .*\[beforeparallel\]` `there is no finding unused here`
	t.Parallel()
}

// The comment is prose, and the test needs no cluster.
//
// dist:nodes=3
//
//dist:ignore nearmiss an example
func TestProse(t *testing.T) {}

// Switched off.
//
//dist:ignore otherprocess nothing is reported unless somebody asks
func TestOff(t *testing.T) {}

//dist:ignore // want `ignore without the name of a finding: write //dist:ignore CODE reason`
func TestNoCode(t *testing.T) {}

//dist:ignore unused // want `ignore without a reason: write //dist:ignore CODE reason`
//dist:nodes=3 // want `TestNoReason has a dist directive and never calls dist.Require`
func TestNoReason(t *testing.T) {}

//dist:ignore beforparallel misspelt // want `distvet has no finding "beforparallel"; did you mean beforeparallel\?`
func TestMisspelt(t *testing.T) {}

// dist:ignore unused a space too many // want `comment looks like a dist directive, but Go treats it as an ordinary comment: write //dist:ignore CODE reason`
func TestSpace(t *testing.T) {}

// dist:ignore is what silences a finding.
func TestMentioned(t *testing.T) {}
