// Package keeper forwards to package cluster, which has replaced it.
// docs/reference/upgrading.md lists the fields and methods that differ.
//
// Deprecated: Use [github.com/distkit/dist/runtime/cluster].
package keeper

import (
	"context"

	//lint:ignore SA1019 this package forwards to that one
	"github.com/distkit/dist/runtime/cluster"
	"github.com/distkit/dist/runtime/engine"
)

// Deprecated: Use [cluster.Action].
type Action = cluster.Action

// Deprecated: Use [cluster.Ask].
type Ask = cluster.Ask

// Deprecated: Use [cluster.Client].
type Client = cluster.Client

// Deprecated: Use [cluster.Ended].
type Ended = cluster.Ended

// Deprecated: Use [cluster.Finder].
type Finder = cluster.Finder

// Deprecated: Use [cluster.Found].
type Found = cluster.Found

// Deprecated: Use [cluster.Info].
type Info = cluster.Info

// Deprecated: Use [cluster.Keeper].
type Keeper = cluster.Keeper

// Deprecated: Use [cluster.Lease].
type Lease = cluster.Lease

// Deprecated: Use [cluster.LeaseInfo].
type LeaseInfo = cluster.LeaseInfo

// Deprecated: Use [cluster.NodeInfo].
type NodeInfo = cluster.NodeInfo

// Deprecated: Use [cluster.Options].
type Options = cluster.Options

// Deprecated: Use [cluster.Owner].
type Owner = cluster.Owner

// Deprecated: Use [cluster.Problem].
type Problem = cluster.Problem

// Deprecated: Use [cluster.Record].
type Record = cluster.Record

// Deprecated: Use [cluster.Report].
type Report = cluster.Report

// Deprecated: Use [cluster.Server].
type Server = cluster.Server

// Deprecated: Use [cluster.State].
type State = cluster.State

// Deprecated: Use [cluster.EnvOwner].
const EnvOwner = cluster.EnvOwner

// Deprecated: Use [cluster.Kill].
const Kill = cluster.Kill

// Deprecated: Use [cluster.Pause].
const Pause = cluster.Pause

// Deprecated: Use [cluster.Restart].
const Restart = cluster.Restart

// Deprecated: Use [cluster.Resume].
const Resume = cluster.Resume

// Deprecated: Use [cluster.Stop].
const Stop = cluster.Stop

// Deprecated: Use [cluster.Dead].
func Dead() ([]string, error) { return cluster.Dead() }

// Deprecated: Use [cluster.Dial].
func Dial(ctx context.Context, r Record) (*Client, error) { return cluster.Dial(ctx, r) }

// Deprecated: Use [cluster.Listen].
func Listen(k *Keeper, o Options) (*Server, error) { return cluster.Listen(k, o) }

// Deprecated: Use [cluster.New].
func New(e engine.Engine) *Keeper { return cluster.New(e) }

// Deprecated: Use [cluster.ReadRecord].
func ReadRecord(file string) (Record, error) { return cluster.ReadRecord(file) }

// Deprecated: Use [cluster.Records].
func Records() (records []Record, notes []string, err error) { return cluster.Records() }
