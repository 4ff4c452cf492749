// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "AppendedProposal")
public typealias Appended = AppendedProposal

@available(*, deprecated, renamed: "InvariantViolation")
public typealias BrokenInvariant = InvariantViolation

@available(*, deprecated, renamed: "MembershipHistory")
public typealias Configurations = MembershipHistory

@available(*, deprecated, renamed: "InMemoryLogSlot")
public typealias HeldSlot = InMemoryLogSlot

@available(*, deprecated, renamed: "LeaderState")
public typealias Leadership = LeaderState

@available(*, deprecated, renamed: "LogWriteCompletion")
public typealias LogCompletion = LogWriteCompletion

@available(*, deprecated, renamed: "MembershipRejection")
public typealias MembershipRefusal = MembershipRejection

@available(*, deprecated, renamed: "RolledBackDisk")
public typealias OldCopy = RolledBackDisk

@available(*, deprecated, renamed: "StateHashMismatch")
public typealias Quarantine = StateHashMismatch

@available(*, deprecated, renamed: "ConfirmedRead")
public typealias ReadReady = ConfirmedRead

@available(*, deprecated, renamed: "LogReadRequest")
public typealias Recall = LogReadRequest

@available(*, deprecated, renamed: "LogReadCache")
public typealias Recalled = LogReadCache

@available(*, deprecated, renamed: "RecoveredRaftState")
public typealias Recovered = RecoveredRaftState

@available(*, deprecated, renamed: "RejectionReason")
public typealias Refusal = RejectionReason

@available(*, deprecated, renamed: "RejectedRequest")
public typealias Refused = RejectedRequest

@available(*, deprecated, renamed: "RejectedMembershipChange")
public typealias RefusedChange = RejectedMembershipChange

@available(*, deprecated, renamed: "HeartbeatRounds")
public typealias Rounds = HeartbeatRounds

@available(*, deprecated, renamed: "CopyOnWriteBox")
public typealias Shared = CopyOnWriteBox

@available(*, deprecated, renamed: "SnapshotSendRequest")
public typealias SnapshotSend = SnapshotSendRequest

@available(*, deprecated, renamed: "RequestID")
public typealias Ticket = RequestID

@available(*, deprecated, renamed: "LeaderTransferOutcome")
public typealias TransferOutcome = LeaderTransferOutcome

extension Effects {
  @available(*, deprecated, renamed: "Effects.RareEffects")
  public typealias Seldom = RareEffects
}

extension Progress {
  @available(*, deprecated, renamed: "Progress.ReplicationMode")
  public typealias Flow = ReplicationMode

  @available(*, deprecated, renamed: "Progress.ProbeState")
  public typealias Probing = ProbeState

  @available(*, deprecated, renamed: "Progress.SnapshotTransfer")
  public typealias Transfer = SnapshotTransfer
}

extension Progress.Pipeline {
  @available(*, deprecated, renamed: "Progress.Pipeline.InFlightAppend")
  public typealias Flight = InFlightAppend
}

extension Progress.SnapshotTransfer {
  @available(*, deprecated, renamed: "Progress.SnapshotTransfer.InFlightAppend")
  public typealias Flight = InFlightAppend
}

extension Settings {
  @available(*, deprecated, renamed: "Settings.ValidationError")
  public typealias Fault = ValidationError
}
