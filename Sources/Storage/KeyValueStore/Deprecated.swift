// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "AuthTable")
public typealias RightsTable = AuthTable

@available(*, deprecated, renamed: "ServiceAddressTable")
public typealias ServiceTable = ServiceAddressTable

@available(*, deprecated, renamed: "SnapshotError")
public typealias SnapshotFault = SnapshotError
