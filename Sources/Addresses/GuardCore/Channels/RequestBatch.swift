import RaftTypes

/// The channels for which one packet requests kernel work, so that they can share transactions.
struct RequestBatch {
  var renewed: [GuardChannel] = []
  var claimed: [GuardChannel] = []
  var drained: [(channel: GuardChannel, term: Term)] = []
}
