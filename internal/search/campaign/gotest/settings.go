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
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/runtime/manager"
)

// The environment variables of a campaign.
const (
	envExplore  = campaign.EnvExplore
	envFailures = "DIST_EXPLORE_FAILURES"
	envParallel = "DIST_EXPLORE_PARALLEL"
	envShrink   = campaign.EnvShrink
)

// settings holds the configuration of a campaign, from the environment and distributed.toml.
type settings struct {
	search       time.Duration // how long to search; 0 means one trial
	seed         uint64        // 0: not set
	shrunk       *vary.Shrunk  // how the trial of that seed is shrunk; may be nil
	failures     int           // the search stops after this many distinct failures
	artifacts    config.Artifacts
	parallel     int
	instrumented bool          // see harness.Test
	adaptive     bool          // parallel is only an upper bound
	skipBy       string        // the setting that skips plans that the machine cannot execute; "" if such plans fail
	keep         bool          // keep the artifacts of the single trial, even if it passes
	shrink       time.Duration // see campaign.Test
	policy       owed.Policy
	debug        bool // DIST_DEBUG is set
	simulate     simulation.Mode
}

// maxParallel guards against typos. It is far more than a machine can run.
const maxParallel = 1024

func readSettings() (settings, error) {
	s := settings{shrink: campaign.DefaultShrink, failures: 1}
	var errs [8]error
	c, _ := config.Load(scope.ConfigDir) // the first trial reports an error
	if text := os.Getenv(envExplore); text != "" {
		if s.search, errs[0] = time.ParseDuration(text); errs[0] != nil || s.search < 0 {
			errs[0] = fmt.Errorf("%s=%s is not a valid duration: write a number with a unit, such as 30s or 5m", envExplore, text)
		}
	}
	if text := os.Getenv(envShrink); text != "" {
		if s.shrink, errs[1] = time.ParseDuration(text); errs[1] != nil || s.shrink < 0 {
			errs[1] = fmt.Errorf("%s=%s is not a valid duration: write one such as 5m, or 0 to neither save nor shrink a failure", envShrink, text)
		}
	}
	if text := os.Getenv(envParallel); text == "" {
		s.parallel, s.adaptive = defaultParallel(c), true
	} else if s.parallel, errs[2] = strconv.Atoi(text); errs[2] != nil || s.parallel < 1 || s.parallel > maxParallel {
		errs[2] = fmt.Errorf("%s=%s is not a valid number of concurrent trials: write a number from 1 to %d", envParallel, text, maxParallel)
	}
	s.seed, errs[3] = scope.SeedFromEnv()
	if text := os.Getenv(campaign.EnvShrunk); text != "" {
		shrunk, err := vary.ParseShrunk(text)
		if s.shrunk = &shrunk; err != nil {
			errs[7] = fmt.Errorf("%s=%s is not valid: %w", campaign.EnvShrunk, text, err)
		} else if s.seed == 0 {
			errs[7] = fmt.Errorf("%s needs the DIST_SEED of its replay command: set that too, or unset it", campaign.EnvShrunk)
		}
	}
	if text := os.Getenv(envFailures); text != "" {
		if s.failures, errs[4] = strconv.Atoi(text); errs[4] != nil || s.failures < 1 || s.failures > shard.MaxFailures {
			errs[4] = fmt.Errorf("%s=%s is not a valid number of failures: write a number from 1 to %d", envFailures, text, shard.MaxFailures)
		}
	}
	s.simulate, errs[5] = simulation.ReadMode()
	s.debug, errs[6] = session.IsDebugged()
	s.keep = s.search == 0 && c != nil && c.Artifacts.Keep == "always"
	if c != nil {
		s.artifacts, s.policy = c.Artifacts, owed.PolicyOf(c)
		s.instrumented = len(c.Instrument) > 0
		for _, p := range c.Programs {
			s.instrumented = s.instrumented || len(p.Instrument) > 0
		}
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
