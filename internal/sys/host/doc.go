// Package host reads facts about the local machine, such as its processes, sockets, control groups
// and limits. Each fact is read only here, and callers decide what it means. Most facts come from
// Linux's /proc, so few are available on other systems. Existing libraries read much more, and
// would be linked into every test binary.
package host
