version: v2.15.0
plugins:
  - module: github.com/distkit/dist
    import: github.com/distkit/dist/analyzer/golangci
    path: /path/to/dist # once dist is published: version, as in your go.mod
