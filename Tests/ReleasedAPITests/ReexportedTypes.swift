import KeyValueClient

/// Release 1b4cc6d re-exported these types, so they must compile with no other import. The symbol
/// graphs that scripts/trials/public-api compares do not record re-exports.
enum ReexportedTypes {
  static let all: [Any.Type] = [
    Bytes.self, AddressReport.self, AddressTier.self, ClientError.self, ClusterStatus.self,
    Comparison.self, Consistency.self, Delete.self, KeyEvent.self, KeyRange.self, KeyValue.self,
    LeaderHint.self, LeaseID.self, LeaseView.self, LockGuard.self, NodeStatus.self, Permission.self,
    Put.self, RangeQuery.self, RangeResult.self, Revision.self, RevisionEvents.self, RoleView.self,
    ServiceAddress.self, ServiceHealth.self, ServiceReason.self, Standing.self, Transaction.self,
    TransactionResult.self, VirtualAddressStatus.self, ClusterID.self, DiskIncarnation.self,
    LogIndex.self, LogPosition.self, LogTime.self, NodeID.self, Term.self,
  ]
}
