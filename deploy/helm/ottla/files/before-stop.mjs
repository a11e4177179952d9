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

for (;;) {
  // After an uninstall the name is unknown, and the error ends the wait.
  const pods = await lookup(process.env.NODES_DOMAIN, { all: true })
  // If a pod does not answer, the other leaders report its replicas.
  const answers = await Promise.allSettled(pods.map(hasLaggingReplica))
  if (!answers.some(({ value }) => value)) break
  await sleep(pauseMs)
}
