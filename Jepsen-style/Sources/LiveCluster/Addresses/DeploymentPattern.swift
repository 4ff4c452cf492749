/// The high-availability setups that `DeploymentScenario` tests.
package enum DeploymentPattern: String, CaseIterable, Sendable {
  case activePassive = "active-passive"
  case activeActive = "active-active"
  case pool
  case loadBalancing = "load-balancing"
  case database, application, kubernetes, hooks, learner, group
}
