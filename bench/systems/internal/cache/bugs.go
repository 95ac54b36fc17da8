package cache

// The values of BUG appear in results, so they must not reveal the bugs. See bugs.tsv.
const (
	bugEvictOnSuccess        = "bug-1"
	bugEpochIgnored          = "bug-2"
	bugFillAfterInvalidation = "bug-3"
	bugNoGracePeriod         = "bug-4"
	bugFillAfterFlush        = "bug-5"
	bugSilentGap             = "bug-6"
)
