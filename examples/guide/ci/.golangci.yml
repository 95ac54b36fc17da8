version: "2"

linters:
  settings:
    # This needs the build that .custom-gcl.yml describes. For a stock golangci-lint, delete it.
    custom:
      distvet:
        type: module
        description: finds mistakes in distributed tests
        settings: # the flags of distvet, without -dist.
          otherprocess: false

    errcheck:
      # When these fail, they fail the test by themselves.
      exclude-functions:
        - github.com/distkit/dist.Do
        - github.com/distkit/dist.Serve
        - (*github.com/distkit/dist.Cluster).Do
        - (*github.com/distkit/dist.Cluster).Heal
        - (*github.com/distkit/dist.Cluster).Isolate
        - (*github.com/distkit/dist.Cluster).Partition
        - (*github.com/distkit/dist.Cluster).Serve
        - (*github.com/distkit/dist.Node).Do
        - (*github.com/distkit/dist.Node).Failpoint
        - (*github.com/distkit/dist.Node).Kill
        - (*github.com/distkit/dist.Node).Pause
        - (*github.com/distkit/dist.Node).PowerOff
        - (*github.com/distkit/dist.Node).Replace
        - (*github.com/distkit/dist.Node).Embed
        - (*github.com/distkit/dist.Node).Move
        - (*github.com/distkit/dist.Node).Restart
        - (*github.com/distkit/dist.Node).Signal
        - (*github.com/distkit/dist.Node).Start
        - (*github.com/distkit/dist.Cluster).Start
        - (*github.com/distkit/dist.Node).RestartAs
        - (*github.com/distkit/dist.Node).Resume
        - (*github.com/distkit/dist.Node).Serve
        - (*github.com/distkit/dist.Node).Stop
        - (*github.com/distkit/dist.Link).Bandwidth
        - (*github.com/distkit/dist.Link).Cut
        - (*github.com/distkit/dist.Link).Delay
        - (*github.com/distkit/dist.Link).Heal
        - (*github.com/distkit/dist.Link).Loss
        - (*github.com/distkit/dist.Link).Reset
        - (*github.com/distkit/dist.Link).Sever
        - (*github.com/distkit/dist.Disk).Fail
        - (*github.com/distkit/dist.Disk).FlipBits
        - (*github.com/distkit/dist.Disk).Full
        - (*github.com/distkit/dist.Disk).Heal
        - (*github.com/distkit/dist.Disk).Reorder
        - (*github.com/distkit/dist.Disk).Slow
        - (*github.com/distkit/dist.Disk).Truncate
        - (*github.com/distkit/dist.Trigger).Kill
        - (*github.com/distkit/dist.Trigger).PowerOff
        - (*github.com/distkit/dist.Clock).Heal
        - (*github.com/distkit/dist.Clock).Rate
        - (*github.com/distkit/dist.Clock).Step
        - github.com/distkit/dist/nemesis.Run

  exclusions:
    presets:
      - std-error-handling # Close, os.RemoveAll, fmt.Fprint and the like
    rules:
      # In go http.Serve(ln, h), the error only says that the node has closed its listener.
      - linters: [errcheck]
        path: _test\.go$
        source: go http\.Serve\(
