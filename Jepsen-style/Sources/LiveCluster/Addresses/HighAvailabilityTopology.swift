/// The high-availability setups that `HighAvailabilityScenario` tests.
package enum HighAvailabilityTopology: String, CaseIterable, Sendable {
  case activePassive = "active-passive"
  case activeActive = "active-active"
  case pool
  case loadBalancing = "load-balancing"
  case database, application, kubernetes, hooks, learner, group
}
