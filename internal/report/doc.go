// Package report turns the events of a run into one page of HTML that explains
// them: a lane for the test process and for each node, calls as arrows, faults
// as bands, failures first with what led to them. The page is one file that
// asks for nothing else.
//
// Reading is lenient, as what there is to be explained may have been killed
// while it was written. What failed and what led to it is decided here, in Go,
// and is the same in the page and in the JSON of dist report; the files in
// assets only draw it.
//
// # What failed
//
// The test that failed first comes first. Its first failure is the message that is recorded as
// decisive, or the crash or diagnosis that this repeats. Without one, it is the first thing that no
// test expects: a crash, a panic, a node that did not start, a fault that could not be
// applied, a leak, a diagnosis. If there is none, it is the first call or barrier that
// failed and did not succeed later, or else that the test says so. Failures after it are
// marked as consequences. Calls that failed before it may be what the test expected.
//
// What a test says went wrong comes before calls that failed, unless it names them.
//
// # What it has to do with
//
// The [Story] of a failed test has the events that share words with the failure. A word that few
// events have counts for more, as in text search (inverse document frequency). So a test that misses the value v26 is explained by the call that wrote v26 and by
// what nodes logged of it. The last faults, crashes with the line of their panic, and places where
// nodes hang belong to each story. Before a crash comes the last that other nodes logged of the
// one that crashed.
//
// A history is checked long after the fact, so the story of a test with an anomaly ends with the last
// operation that proves it. Power failures that lost data are preferred to other faults. Rare log lines
// between the first and the last of those operations belong to the story too.
//
// Each other failure has the last that happened to the nodes concerned (calls, barriers,
// lines of logs, starts and exits), with the last faults, whatever node they were done to.
//
// # The page
//
// The button "?" of the page lists its marks and keys. What is bad differs by shape as well
// as by colour. Where marks are too close to be told apart only the first is drawn, but what
// failed always is. The page follows the system's light and dark, prints the window that is
// shown, and has the stories without JavaScript. Of more than 400,000 events or 64 MiB, the
// oldest log lines and calls that went well are left out while the file is read, and the page says so. A run of
// 10,000 events is redrawn at the pace of the screen, one of 200,000 in some 50 ms; a test of
// package browser measures that.
//
// # Histories
//
// An event of kind history names a file in the run's directory. Its anomalies are drawn as SVG, which
// needs no JavaScript. Its operations are counted in at most 400 buckets of time, from which uPlot, in
// assets/uplot, plots latency and throughput. Only a page with such a chart carries that library.
//
// # Messages
//
// If the run's directory has a file of messages, an excerpt of it is drawn as a sequence diagram, like a failed run of a
// sweep. If the file knows the operations of its messages, the excerpt follows those that prove the anomaly. The other messages are
// folded, and the folds list a limited number, so the page does not grow with them.
//
// # States
//
// The states of an observation are drawn twice: as a lane for each node, and as stripes along the lifelines of the
// diagram. Only the last changes get a bar of their own, and fields that change all the time make none.
//
// # JSON
//
// docs/reference/events.md lists the fields that distkit report -json prints.
package report
