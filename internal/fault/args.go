package fault

// CheckArgs returns what is wrong with the arguments of an op of a known kind, on any cluster.
func (op Op) CheckArgs() error {
	if check := Lookup(op.Kind).check; check != nil {
		return check(op.Args)
	}
	return nil
}
