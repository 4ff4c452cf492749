internal import ClientProtocol

extension ClientError {
  /// Adds the next step to an error of `address pin` or `unpin` that a lost quorum may have caused.
  func withPinAdvice(command: String, isForced: Bool) -> ClientError {
    let advice: String
    if isForced {
      guard cause == .credentialsUnverified || code == .starting else { return self }
      advice =
        "without a quorum, run this as root on that host, without QUOIN_USER and without --user"
    } else {
      let codes: [Code] = [.noQuorum, .notLeader, .timeout, .starting, .connectionLost]
      guard codes.contains(code), cause == nil || cause == .credentialsUnverified else {
        return self
      }
      advice = "if the quorum is lost, see --force in kvctl address \(command) --help"
    }
    return ClientError(
      code, "\(message); \(advice)", outcome: outcome, retryable: retryable, leader: leader,
      cause: cause)
  }
}
