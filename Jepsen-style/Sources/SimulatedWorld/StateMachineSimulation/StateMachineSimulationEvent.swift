internal import RaftTypes
internal import WriteAheadLog

/// An event in a state machine simulation. A `runID` identifies the node process that an event is
/// for, and the event is ignored if that process has exited.
enum StateMachineSimulationEvent {
  case arrival(Packet)
  case timer(Int, runID: Int)
  case storageDone(Int, runID: Int)
  case spareSegmentDone(Int, runID: Int, SpareSegmentJob)
  case snapshotDone(Int, runID: Int)
  case connect(Int, Int)
  case start(Int)
  case resume(Int)
  case diskSpaceRestored(Int)
  case fault
  case clientWakes(Int)
  case request(operation: Int, to: Int)
  case clientTimeout(operation: Int)

  /// The index of the node whose process handles the event, if any.
  var process: Int? {
    switch self {
    case .arrival(let packet): packet.to
    case .timer(let nodeIndex, _), .storageDone(let nodeIndex, _),
      .spareSegmentDone(let nodeIndex, _, _),
      .snapshotDone(let nodeIndex, _), .request(_, let nodeIndex):
      nodeIndex
    case .connect, .start, .resume, .diskSpaceRestored, .fault, .clientWakes, .clientTimeout: nil
    }
  }
}
