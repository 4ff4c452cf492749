/// The kinds of cluster that `ClusterKindTrial` sets up.
package enum ClusterKind: String, CaseIterable, Sendable {
  case activePassive = "active-passive"
  case activeActive = "active-active"
  case pool
  case loadBalancing = "load-balancing"
  case database, application, kubernetes, hooks, learner, group
}
