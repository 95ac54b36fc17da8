package lineage

// Fresh returns a census of the same nodes without the cached answers. Unlike a new one from [Of], it
// still recognizes the descendants of a first process that has exited. It may be called concurrently.
func (c *Census) Fresh() *Census {
	return &Census{firsts: c.firsts, marks: c.marks, owners: make(map[int]int), oldest: c.oldest}
}
