package process

// Name returns the engine's name in distributed.toml.
//
// Deprecated: It is always "process".
func (e *Engine) Name() string { return "process" }
