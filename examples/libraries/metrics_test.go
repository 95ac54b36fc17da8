package libraries

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/shirou/gopsutil/v4/cpu"
	"github.com/shirou/gopsutil/v4/disk"
	"github.com/shirou/gopsutil/v4/host"
	"github.com/shirou/gopsutil/v4/load"
	"github.com/shirou/gopsutil/v4/mem"
	"github.com/shirou/gopsutil/v4/net"
	"github.com/shirou/gopsutil/v4/process"
	"go.uber.org/automaxprocs/maxprocs"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// All that the libraries measure is sent to the test, so it is part of the fingerprint.
//
//dist:nodes=2 ports=http simulate
func TestMetrics(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serveMetrics)
		t.Faults(c, explore.Only("kill", "pause"))
		for _, n := range c.Nodes() {
			scrape(t, n, "metrics", "process_open_fds", "process_start_time_seconds", "process_resident_memory_bytes", "go_goroutines")
			scrape(t, n, "machine", fmt.Sprintf(`"cpus":%d,`, runtime.NumCPU()), fmt.Sprintf(`"process":{"pid":%d}`, n.PID()))
		}
	})
}

func scrape(t *explore.T, n *dist.Node, page string, wanted ...string) {
	text, err := httpClient{http.DefaultClient, n.URL()}.Get(t.Context(), page)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("/%s lacks %s:\n%s", page, want, text)
		}
	}
}

func serveMetrics(ctx context.Context) error {
	if _, err := maxprocs.Set(); err != nil {
		return err
	}
	if _, err := memlimit.Set(); err != nil {
		return err
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{ReportErrors: true}))
	mux := http.NewServeMux()
	mux.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("/machine", func(w http.ResponseWriter, _ *http.Request) {
		values, err := measureMachine()
		if err == nil {
			err = json.NewEncoder(w).Encode(values)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	return serveHTTP(ctx, mux)
}

func measureMachine() (map[string]any, error) {
	self, err := process.NewProcess(int32(os.Getpid()))
	if err != nil {
		return nil, err
	}
	values := map[string]any{"process": self}
	var failures []error
	record := func(name string) func(any, error) {
		return func(value any, err error) {
			values[name] = value
			if err != nil {
				failures = append(failures, fmt.Errorf("%s: %w", name, err))
			}
		}
	}
	record("cpus")(cpu.Counts(true))
	record("cores")(cpu.Counts(false))
	record("cpu models")(cpu.Info())
	record("cpu usage")(cpu.Percent(100*time.Millisecond, true))
	record("memory")(mem.VirtualMemory())
	record("swap")(mem.SwapMemory())
	record("load")(load.Avg())
	record("scheduler")(load.Misc())
	record("host")(host.Info())
	record("partitions")(disk.Partitions(false))
	record("disk usage")(disk.Usage("/"))
	record("disk traffic")(disk.IOCounters())
	record("network traffic")(net.IOCounters(true))
	record("own name")(self.Name())
	record("own state")(self.Status())
	record("own start")(self.CreateTime())
	record("own cpu usage")(self.CPUPercent())
	record("own memory")(self.MemoryInfo())
	record("own descriptors")(self.NumFDs())
	record("own threads")(self.Threads())
	record("own traffic")(self.IOCounters())
	record("own limits")(self.RlimitUsage(true))
	return values, errors.Join(failures...)
}
