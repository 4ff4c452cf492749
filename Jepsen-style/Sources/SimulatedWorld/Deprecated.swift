// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "StateMachineRequest")
public typealias MachineCall = StateMachineRequest

@available(*, deprecated, renamed: "StateMachineSimulation")
public typealias MachineLab = StateMachineSimulation

@available(*, deprecated, renamed: "StateMachineOperation")
public typealias MachineOperation = StateMachineOperation

@available(*, deprecated, renamed: "StateMachineWorkload")
public typealias MachineWorkload = StateMachineWorkload

@available(*, deprecated, renamed: "SimulationReduction")
public typealias Reduction = SimulationReduction

@available(*, deprecated, renamed: "ReplicatedStateMachine")
public typealias ReplicatedMachine = ReplicatedStateMachine

@available(*, deprecated, renamed: "DoubleCrashSearch")
public typealias SecondDeath = DoubleCrashSearch

@available(*, deprecated, renamed: "FailureShrinker")
public typealias Shrinker = FailureShrinker

@available(*, deprecated, renamed: "SimulationStatistics")
public typealias Tally = SimulationStatistics

@available(*, deprecated, renamed: "SimulationViolation")
public typealias Violation = SimulationViolation

extension SimulationReduction {
  @available(*, deprecated, renamed: "SimulationReduction.BackgroundFault")
  public typealias Trait = BackgroundFault
}
