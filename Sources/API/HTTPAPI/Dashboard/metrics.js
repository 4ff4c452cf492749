// Turns two scrapes of /metrics into rates and latency percentiles.

const etcdReads = /grpc_method="Range"/;
const etcdWrites = /grpc_method="(Put|DeleteRange|Txn)"/;

/** Parses Prometheus's text format into a map from series, with its labels, to value. */
export const parseMetrics = (text) => new Map(
  text.split("\n").filter((line) => line && !line.startsWith("#")).map((line) => {
    const space = line.lastIndexOf(" ");
    return [line.slice(0, space), Number(line.slice(space + 1))];
  }));

/** What the histograms `name` that match `labels` counted in between, as `[bound, cumulative]`. */
function histogram(before, after, name, labels = /./) {
  const buckets = new Map();
  for (const [series, value] of after) {
    if (!series.startsWith(`${name}_bucket{`) || !labels.test(series)) continue;
    const bound = Number(series.match(/[{,]le="([^"]+)"/)[1].replace("+Inf", "Infinity"));
    buckets.set(bound, (buckets.get(bound) ?? 0) + value - (before.get(series) ?? 0));
  }
  return [...buckets].sort(([a], [b]) => a - b);
}

/** Interpolates within a bucket, like Prometheus's histogram_quantile. */
function countUpTo(buckets, limit) {
  let [lower, below] = [0, 0];
  for (const [bound, count] of buckets) {
    if (limit < bound) return below + (count - below) * ((limit - lower) / (bound - lower));
    [lower, below] = [bound, count];
  }
  return below;
}

const total = (histograms) => histograms.reduce((sum, one) => sum + (one.at(-1)?.[1] ?? 0), 0);

/** In milliseconds; null without samples. The HTTP and gRPC histograms have different bounds. */
function percentile99(histograms) {
  const rank = 0.99 * total(histograms);
  if (!rank) return null;
  const bounds = histograms.flat().map(([bound]) => bound).filter(Number.isFinite);
  let [lower, below] = [0, 0];
  for (const bound of bounds.sort((a, b) => a - b)) {
    const count = histograms.reduce((sum, one) => sum + countUpTo(one, bound), 0);
    if (count >= rank) return 1000 * (lower + (bound - lower) * ((rank - below) / (count - below)));
    [lower, below] = [bound, count];
  }
  return 1000 * lower;
}

export function measure(before, after, seconds) {
  const requests = (http, grpc) => [
    histogram(before, after, "quoin_http_request_seconds", http),
    histogram(before, after, "grpc_server_handling_seconds", grpc),
  ];
  const reads = requests(/kind="read"/, etcdReads);
  const writes = requests(/kind="write"/, etcdWrites);
  const revisions = after.get("quoin_store_revision") - before.get("quoin_store_revision");
  return {
    revisions: revisions / seconds,
    reads: total(reads) / seconds,
    writes: total(writes) / seconds,
    readLatency: percentile99(reads),
    writeLatency: percentile99(writes),
    syncLatency: percentile99([histogram(before, after, "quoin_log_sync_seconds")]),
  };
}
