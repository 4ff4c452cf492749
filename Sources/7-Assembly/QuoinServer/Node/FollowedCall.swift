import ClientProtocol
import HTTPAPI
import NodeRuntime
import Replica

/// A client that follows something on this node. On the node's event loop.
final class FollowedCall: Subscription {
  private let tag: UInt64
  private let subscriber: any Subscriber
  private weak var gateway: ClientGateway?

  init(_ tag: UInt64, for subscriber: any Subscriber, at gateway: ClientGateway) {
    self.tag = tag
    self.subscriber = subscriber
    self.gateway = gateway
  }

  func next() { gateway?.replica?.offer(.wantsNews(tag: tag)) }

  func askProgress() { gateway?.replica?.offer(.wantsProgress(tag: tag)) }

  func cancel() { gateway?.forget(tag) }

  func hear(_ news: WatchNews.Body) {
    switch news {
    case .reply(let reply): subscriber.hear(.reply(reply))
    case .end(let error): subscriber.hear(.end(error))
    }
  }
}
