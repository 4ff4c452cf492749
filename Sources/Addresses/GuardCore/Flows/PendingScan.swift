import NetworkTypes

/// A holder's scan result, which is sent one chunk at a time.
struct PendingScan {
  let channel: GuardChannel
  let result: FlowScan
  var nextChunk = 0
}
