extension Limits {
  /// The kernel memory for captured SYNs between two reads: several thousand frames.
  static let synBufferBytes: Int32 = 4 << 20
  /// How many of this host's own waiting clients a claim wakes, in one step of a few milliseconds.
  static let tickledLocalClients = 128
}
