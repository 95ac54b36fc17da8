//go:build !distsim

package gotest

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"time"

	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/cluster/session/unused"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/sim/setting"
	"github.com/distkit/dist/runtime/manager"
)

const envFailures = "DIST_EXPLORE_FAILURES"

// settings holds the configuration of a campaign, from the environment and distributed.toml.
type settings struct {
	setting.Values
	config *config.Config // nil if it cannot be read

	failures  int // the search stops after this many distinct failures
	artifacts config.Artifacts
	parallel  int
	adaptive  bool          // parallel is only an upper bound
	skipBy    string        // the setting that skips plans that the machine cannot execute; "" if such plans fail
	keep      bool          // keep the artifacts of the single trial, even if it passes
	shrink    time.Duration // see campaign.Test
	policy    evidence.Policy
	debug     bool // DIST_DEBUG is set
	simulate  simulation.Mode
}

func readSettings() (settings, error) {
	c, _ := config.Load(scope.ConfigDir) // the first trial reports an error
	s := settings{config: c, shrink: campaign.DefaultShrink, failures: 1}
	var errs [4]error
	errs[0] = s.ReadVariables(os.Getenv)
	unused.Seed.Use()
	if s.ShrinkTime != nil {
		s.shrink = *s.ShrinkTime
	}
	if s.parallel = s.Parallel; s.parallel == 0 {
		s.parallel, s.adaptive = defaultParallel(c), true
	}
	if text := os.Getenv(envFailures); text != "" {
		if s.failures, errs[1] = strconv.Atoi(text); errs[1] != nil || s.failures < 1 || s.failures > shard.MaxFailures {
			errs[1] = fmt.Errorf("%s=%s is not a valid number of failures: write a number from 1 to %d", envFailures, text, shard.MaxFailures)
		}
	}
	s.simulate, errs[2] = simulation.ReadMode()
	s.debug, errs[3] = session.IsDebugged()
	s.keep = s.For == 0 && c != nil && c.Artifacts.Keep == "always"
	if c != nil {
		s.artifacts, s.policy = c.Artifacts, evidence.PolicyOf(c)
		if policy, source := c.Unavailable(); policy == "skip" {
			s.skipBy = source
		}
	}
	return s, errors.Join(errs[:]...)
}

// defaultParallel returns how many three-node trials the machine can run at once. Once the CPUs are busy, more
// trials do not finish sooner, and their faults are injected late. Trials with more nodes wait for the quota.
func defaultParallel(c *config.Config) int {
	n := min(2*runtime.GOMAXPROCS(0), 16)
	if c != nil {
		n = min(n, manager.AtOnce(c).Nodes/3)
	}
	return max(n, 1)
}
