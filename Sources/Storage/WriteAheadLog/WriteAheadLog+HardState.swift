public import RaftTypes

extension WriteAheadLog {
  /// Makes the hard state (term and vote) durable in both copies. A vote may be sent only after
  /// this returns (Raft §5.2, pitfall 2).
  ///
  /// After a failure, the log rejects all further writes.
  public func saveBallot(_ hardState: HardState) throws(LogError) {
    try rejectIfPoisoned()
    try poisonOnFailure { () throws(FileSystemError) in try hardStateFile.save(hardState) }
  }
}
