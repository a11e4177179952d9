// Waits until all replicas are in sync. The pod that was restarted before this one is ready before it has caught up.
import { lookup } from "node:dns/promises"
import { setTimeout as sleep } from "node:timers/promises"

const requestTimeoutMs = 5000
const pauseMs = 1000
setTimeout(() => process.exit(1), Number(process.argv[2]) * 1000).unref()

async function hasLaggingReplica({ address, family }) {
  const url = `http://${family === 6 ? `[${address}]` : address}:9404/metrics`
  const response = await fetch(url, { signal: AbortSignal.timeout(requestTimeoutMs) })
  return /^ottla_under_replicated_partitions\S* [1-9]/m.test(await response.text())
}

async function mustWait() {
  let pods
  try {
    pods = await lookup(process.env.NODES_DOMAIN, { all: true })
  } catch (error) {
    // After an uninstall the name is unknown. Other errors pass: a drain can also evict the DNS server.
    return error.code !== "ENOTFOUND"
  }
  // The other leaders report the replicas of a stopped pod. A slow pod may be the only one that knows of a lag.
  const answers = await Promise.allSettled(pods.map(hasLaggingReplica))
  return answers.some(({ value, reason }) => value || reason?.name === "TimeoutError")
}

while (await mustWait()) await sleep(pauseMs)
