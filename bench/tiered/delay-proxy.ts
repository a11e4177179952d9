/** A program that forwards connections on 127.0.0.1 and delays what the clients send: PORT TARGET_PORT DELAY_MS. */
import { connect, createServer } from "node:net"

const [port, targetPort, delayMs] = process.argv.slice(2).map(Number) as [number, number, number]
/** For each connection. */
const heldBytesMax = 16 << 20

createServer({ noDelay: true }, (client) => {
  const server = connect({ host: "127.0.0.1", port: targetPort, noDelay: true })
  let heldBytes = 0
  client.on("data", (bytes: Buffer) => {
    heldBytes += bytes.length
    if (heldBytes > heldBytesMax) client.pause()
    const sent = () => (heldBytes -= bytes.length) <= heldBytesMax && client.resume()
    setTimeout(() => server.write(bytes, sent), delayMs)
  })
  client.on("close", () => server.destroy()).on("error", () => {})
  server.on("error", () => client.destroy()).pipe(client)
}).listen(port, "127.0.0.1", () => process.stdout.write("ready\n"))
