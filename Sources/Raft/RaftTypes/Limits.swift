/// Protocol limits shared by the sender and the receiver of Raft messages.
enum Limits {
  /// The maximum number of entries requested in one `RepairRequest`. Even small entries fill a
  /// reply frame at this count. Any remaining entries go in the next request.
  static let repairs = 4096
  /// Maximum cluster size. Each member adds to the cost of every broadcast; typical clusters have
  /// five or seven.
  static let members = 64
}
