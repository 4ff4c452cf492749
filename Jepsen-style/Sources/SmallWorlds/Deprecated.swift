// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "SearchBounds")
public typealias Bounds = SearchBounds

@available(*, deprecated, renamed: "ModelCheckViolation")
public typealias BrokenPromise = ModelCheckViolation

@available(*, deprecated, renamed: "ModelChecker")
public typealias Exploration = ModelChecker

@available(*, deprecated, renamed: "ConnectivityTrialSummary")
public typealias GraphSurvey = ConnectivityTrialSummary

@available(*, deprecated, renamed: "ConnectivityTrial")
public typealias GraphTrial = ConnectivityTrial

@available(*, deprecated, renamed: "ConnectivityGraph")
public typealias Links = ConnectivityGraph

@available(*, deprecated, renamed: "InitialClusterState")
public typealias Opening = InitialClusterState

@available(*, deprecated, renamed: "InjectedBug")
public typealias Plant = InjectedBug

extension ConnectivityTrial {
  @available(*, deprecated, renamed: "ConnectivityTrial.InitialState")
  public typealias Opening = InitialState
}
