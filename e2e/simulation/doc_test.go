// Package simulation tests simulated trials from outside. All its tests are extended ones, since they need the edited runtime.
package simulation
