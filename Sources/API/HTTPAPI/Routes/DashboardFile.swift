internal import BinaryCodec

/// The dashboard's static files. They are compiled in, so that a node needs only its binary.
enum DashboardFile: String, CaseIterable {
  case page = "page.html"
  case style = "page.css"
  case start = "page.js"
  case access = "access.js"
  case addresses = "addresses.js"
  case api = "api.js"
  case backends = "backends.js"
  case balancers = "balancers.js"
  case banner = "banner.js"
  case changes = "changes.js"
  case chart = "chart.js"
  case coordination = "coordination.js"
  case dialog = "dialog.js"
  case diff = "diff.js"
  case dom = "dom.js"
  case editor = "editor.js"
  case encoding = "encoding.js"
  case events = "events.js"
  case format = "format.js"
  case graphs = "graphs.js"
  case health = "health.js"
  case history = "history.js"
  case keys = "keys.js"
  case leases = "leases.js"
  case list = "list.js"
  case locks = "locks.js"
  case login = "login.js"
  case membership = "membership.js"
  case metrics = "metrics.js"
  case navigation = "navigation.js"
  case nodes = "nodes.js"
  case permissions = "permissions.js"
  case ranges = "ranges.js"
  case roles = "roles.js"
  case state = "state.js"
  case stream = "stream.js"
  case summary = "summary.js"
  case throttle = "throttle.js"
  case timeline = "timeline.js"
  case tree = "tree.js"
  case users = "users.js"
  case websessions = "websessions.js"

  init?(named name: Bytes) { self.init(rawValue: String(decoding: name, as: UTF8.self)) }

  var bytes: [UInt8] {
    switch self {
    case .page: PackageResources.page_html
    case .style: PackageResources.page_css
    case .start: PackageResources.page_js
    case .access: PackageResources.access_js
    case .addresses: PackageResources.addresses_js
    case .api: PackageResources.api_js
    case .backends: PackageResources.backends_js
    case .balancers: PackageResources.balancers_js
    case .banner: PackageResources.banner_js
    case .changes: PackageResources.changes_js
    case .chart: PackageResources.chart_js
    case .coordination: PackageResources.coordination_js
    case .dialog: PackageResources.dialog_js
    case .diff: PackageResources.diff_js
    case .dom: PackageResources.dom_js
    case .editor: PackageResources.editor_js
    case .encoding: PackageResources.encoding_js
    case .events: PackageResources.events_js
    case .format: PackageResources.format_js
    case .graphs: PackageResources.graphs_js
    case .health: PackageResources.health_js
    case .history: PackageResources.history_js
    case .keys: PackageResources.keys_js
    case .leases: PackageResources.leases_js
    case .list: PackageResources.list_js
    case .locks: PackageResources.locks_js
    case .login: PackageResources.login_js
    case .membership: PackageResources.membership_js
    case .metrics: PackageResources.metrics_js
    case .navigation: PackageResources.navigation_js
    case .nodes: PackageResources.nodes_js
    case .permissions: PackageResources.permissions_js
    case .ranges: PackageResources.ranges_js
    case .roles: PackageResources.roles_js
    case .state: PackageResources.state_js
    case .stream: PackageResources.stream_js
    case .summary: PackageResources.summary_js
    case .throttle: PackageResources.throttle_js
    case .timeline: PackageResources.timeline_js
    case .tree: PackageResources.tree_js
    case .users: PackageResources.users_js
    case .websessions: PackageResources.websessions_js
    }
  }

  var content: ResponseHead.ContentType {
    switch self {
    case .page: .page
    case .style: .style
    default: .script
    }
  }
}

extension Response {
  mutating func render(_ file: DashboardFile) { body(file.bytes[...], file.content) }
}
