/**
 * A program that opens many TLS connections at once, as clients do after a break of the network: PORT COUNT.
 *
 * It prints the seconds until each has a response to ApiVersions, and fails if a connection ends before.
 */
import { connect, createSecureContext } from "node:tls"

const [port, count] = process.argv.slice(2).map(Number) as [number, number]
/** Version 0, with its size before it and an empty client id. */
const apiVersions = Buffer.from([0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0, 0])
const options = { host: "127.0.0.1", port, secureContext: createSecureContext(), rejectUnauthorized: false }

const ask = (): Promise<unknown> =>
  new Promise((resolve, reject) => {
    const socket = connect(options, () => void socket.write(apiVersions))
    socket.once("data", resolve).on("error", reject)
    socket.once("close", () => reject(new Error("the broker has closed a connection")))
  })

const startMs = performance.now()
await Promise.all(Array.from({ length: count }, ask))
process.stdout.write(String((performance.now() - startMs) / 1000), () => process.exit(0))
