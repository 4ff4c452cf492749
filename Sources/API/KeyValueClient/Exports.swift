// Re-exports the parameter and result types of the client API, so that users only need to import
// KeyValueClient.
@_exported public import AddressDefinition

@_exported public import enum AddressModel.AssignmentReason
@_exported public import enum AddressModel.FencingTier
@_exported public import struct AddressModel.ServiceAddress
@_exported public import struct AddressModel.ServiceAddressCondition
@_exported public import struct AddressModel.ServiceHealth
@_exported public import struct AddressModel.VIPReport
@_exported public import typealias BinaryCodec.Bytes
@_exported public import struct ClientProtocol.ClientError
@_exported public import struct ClientProtocol.ClusterStatus
@_exported public import struct ClientProtocol.Comparison
@_exported public import enum ClientProtocol.Consistency
@_exported public import struct ClientProtocol.Delete
@_exported public import struct ClientProtocol.KeyEvent
@_exported public import struct ClientProtocol.KeyHistoryEntry
@_exported public import struct ClientProtocol.KeyHistoryPage
@_exported public import struct ClientProtocol.KeyRange
@_exported public import struct ClientProtocol.KeyValue
@_exported public import struct ClientProtocol.LeaderHint
@_exported public import struct ClientProtocol.LeaseID
@_exported public import struct ClientProtocol.LeaseView
@_exported public import struct ClientProtocol.LockGuard
@_exported public import enum ClientProtocol.MemberStatus
@_exported public import struct ClientProtocol.NodeStatus
@_exported public import struct ClientProtocol.Permission
@_exported public import struct ClientProtocol.Put
@_exported public import struct ClientProtocol.RangeQuery
@_exported public import struct ClientProtocol.RangeResult
@_exported public import struct ClientProtocol.Revision
@_exported public import enum ClientProtocol.RevisionAuthor
@_exported public import struct ClientProtocol.RevisionEvents
@_exported public import struct ClientProtocol.RoleView
@_exported public import struct ClientProtocol.Transaction
@_exported public import struct ClientProtocol.TransactionResult
@_exported public import struct ClientProtocol.VirtualAddressStatus
@_exported public import struct RaftTypes.ClusterID
@_exported public import struct RaftTypes.DiskIncarnation
@_exported public import struct RaftTypes.LogIndex
@_exported public import struct RaftTypes.LogPosition
@_exported public import struct RaftTypes.LogTime
@_exported public import struct RaftTypes.NodeID
@_exported public import struct RaftTypes.Term
