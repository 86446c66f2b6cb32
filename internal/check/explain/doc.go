// Package explain finds the likely causes of a failure that a check has reported. An explainer returns an
// [outcome.Explanation] and changes nothing. It may use heuristics, because it cannot cause a failure: the checks do
// not import this package. Package sim has the list of all explainers, and their order.
//
// trace.go, applied.go and deliveries.go search the trace of a failed run. obstacles.go and elections.go explain a lack
// of progress from the summary of the model ([rules.Cluster]), and stall.go from the messages alone.
// situation.go states the faults that were in force.
package explain
