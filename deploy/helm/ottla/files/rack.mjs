// Writes the zone of the pod's machine to /tmp/rack. After a failure, Kubernetes runs this again.
import { readFileSync, writeFileSync } from "node:fs"

const timeoutMs = 30_000
const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port, MACHINE, LABEL } = process.env
const response = await fetch(`https://${host.includes(":") ? `[${host}]` : host}:${port}/api/v1/nodes/${MACHINE}`, {
  headers: { authorization: `Bearer ${readFileSync("/etc/ottla/api/token", "utf8")}` },
  signal: AbortSignal.timeout(timeoutMs),
})
if (!response.ok) throw new Error(`the labels of ${MACHINE} cannot be read: ${await response.text()}`)
const rack = (await response.json()).metadata.labels?.[LABEL] ?? ""
console.log(rack === "" ? `${MACHINE} has no label ${LABEL}, so the broker has no rack` : `the rack is ${rack}`)
writeFileSync("/tmp/rack", rack)
