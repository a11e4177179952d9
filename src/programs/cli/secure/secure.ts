/** Runs the commands of `ottla security`. They only read and write files, and do not connect to a cluster. */
import { randomBytes, X509Certificate } from "node:crypto"
import { join, normalize } from "node:path"
import { shellWord } from "../../../core/base/shell-word.js"
import { isLoopbackHost } from "../../../core/config/http-listeners.js"
import { SecuritySettingError } from "../../../core/security/settings.js"
import {
  createAuthority,
  dayMs,
  issueCertificate,
  type KeyAndCertificate,
} from "../../../core/security/tls/issue-certificates.js"
import { CommandError, UsageError } from "../errors.js"
import type { Io } from "../io.js"
import { printLines } from "../output.js"
import { runToExitCode } from "../session.js"
import { type Cluster, createFolder, type Files, nodesText, readCluster, replaceFile } from "./cluster-folder.js"
import { addressesOf, addressOf, nextNode, type PlannedNode, planNodes } from "./nodes.js"
import { adminProperties, clientProperties, initialUsers, nodeName, serverProperties } from "./settings-files.js"

interface InitFlags {
  readonly hosts: string
  readonly out: string
  readonly days: number
}

interface Flags {
  readonly dir: string
  readonly days: number
}

const authorityDays = 20 * 365

export const init = (io: Io, { hosts, out, days }: InitFlags): Promise<number> =>
  report(io, async () => {
    const nodes = planNodes(hosts)
    // With a name of its own, a client can trust the authorities of several clusters.
    const name = `Ottla CA ${randomBytes(4).toString("hex")}`
    const authority = await createAuthority({ name, nowMs: Date.now(), days: authorityDays })
    const password = randomBytes(16).toString("hex")
    const tokenKey = randomBytes(32).toString("hex")
    const users = initialUsers(password)
    const files: Record<string, string> = {
      "ca.key": authority.key,
      "ca.pem": authority.cert,
      "token.key": `${tokenKey}\n`,
      "nodes.json": nodesText(nodes),
      "admin.properties": adminProperties(nodes, authority.cert, password),
    }
    for (const node of nodes)
      for (const [file, text] of Object.entries(await nodeFiles({ authority, nodes, tokenKey }, node, days, users)))
        files[join(folderOf(node), file)] = text
    createFolder(normalize(out), files)
    return [
      `Created the files of a cluster with ${nodes.length === 1 ? "one node" : `${nodes.length} nodes`} in ${out}.`,
      "",
      ...startLines(out, nodes),
      "",
      "Connect as the user admin. The file has the password, and Kafka's tools accept it too:",
      `  ottla cluster health ${connection(addressesOf(nodes, "CLIENT"), join(out, "admin.properties"))}`,
      `Other clients need SASL_SSL, SCRAM-SHA-512 and ${join(out, "ca.pem")}. The HTTP API is at https://${addressOf(nodes[0]!, "HTTPS")}.`,
      "",
      `Keep ${join(out, "ca.key")} and token.key secret. Renew the certificates before ${expiryDate(days)}:`,
      `  ottla security renew --dir ${shellWord(out)}`,
    ]
  })

export const renew = (io: Io, { dir, days }: Flags): Promise<number> =>
  report(io, async () => {
    const cluster = readCluster(dir)
    for (const node of cluster.nodes) {
      const path = join(dir, folderOf(node), "node.pem")
      replaceFile(path, await nodeKeyStore(cluster, node, days))
      printLines(io, [`Renewed ${path} for ${node.host} until ${expiryDate(days)}.`])
    }
    return ["If a node runs in a copy of its folder, copy node.pem there. A restart is not needed."]
  })

export const addNode = (io: Io, { dir, days }: Flags, host: string): Promise<number> =>
  report(io, async () => {
    const cluster = readCluster(dir)
    const node = nextNode(cluster.nodes, host)
    createFolder(join(dir, folderOf(node)), await nodeFiles(cluster, node, days, undefined))
    replaceFile(join(dir, "nodes.json"), nodesText([...cluster.nodes, node]))
    const folder = join(dir, folderOf(node))
    return [
      `Created ${folder}.`,
      `If you have added settings to the other nodes, such as those of an object store, add them to ${join(folder, "server.properties")} too.`,
      ...startLines(dir, [node]),
    ]
  })

export const addClient = (io: Io, { dir, days }: Flags, name: string): Promise<number> =>
  report(io, async () => {
    if (!/^[\p{L}\p{N}_.@-]{1,64}$/u.test(name))
      throw new UsageError(`${JSON.stringify(name)}: a name has 1 to 64 letters, digits and the characters _ . @ -`)
    if (name.toLowerCase() === nodeName)
      throw new UsageError(`${nodeName} is the name of the nodes; choose another one`)
    const cluster = readCluster(dir)
    const own = await issue(cluster, name, [], days)
    const folder = join(dir, `client-${name}`)
    createFolder(folder, {
      "ca.pem": cluster.authority.cert,
      "client.pem": own.key + own.cert,
      "client.properties": clientProperties(cluster.nodes, cluster.authority.cert, own),
    })
    return [
      `Created ${folder}. The certificate expires on ${expiryDate(days)}.`,
      `Create ACLs for the principal User:CN=${name}, then connect:`,
      `  ottla topic list ${connection(addressesOf(cluster.nodes, "BROKER"), join(folder, "client.properties"))}`,
    ]
  })

/** Prints the lines of `work`, or its error. */
const report = (io: Io, work: () => Promise<string[]>): Promise<number> =>
  runToExitCode(io, async () => {
    const lines = await work().catch((error: NodeJS.ErrnoException) => {
      if (error.syscall !== undefined) throw new CommandError(error.message)
      throw error instanceof SecuritySettingError ? new UsageError(error.message) : error
    })
    printLines(io, lines)
    return undefined
  })

const folderOf = ({ id }: PlannedNode): string => `node-${id}`

const expiryDate = (days: number): string => new Date(Date.now() + days * dayMs).toISOString().slice(0, 10)

const connection = (addresses: string, file: string): string =>
  `--bootstrap-server ${shellWord(addresses)} --command-config ${shellWord(file)}`

function startLines(folder: string, nodes: readonly PlannedNode[]): string[] {
  const start = (path: string): string => `cd ${shellWord(path)} && ottla server start --config server.properties`
  return isLoopbackHost(nodes[0]!.host)
    ? ["Start each node in its folder:", ...nodes.map((node) => `  (${start(join(folder, folderOf(node)))}) &`)]
    : [
        "Copy the folder of each node to its host, and start the node there:",
        ...nodes.map((node) => `  ${start(folderOf(node))}   # on ${node.host}`),
      ]
}

function issue(
  { authority }: Cluster,
  name: string,
  hosts: readonly string[],
  days: number,
): Promise<KeyAndCertificate> {
  const nowMs = Date.now()
  const { validTo } = new X509Certificate(authority.cert)
  if (nowMs + days * dayMs > Date.parse(validTo))
    throw new UsageError(`--days ${days}: the CA is valid only until ${validTo}`)
  return issueCertificate(authority, { name, hosts, nowMs, days })
}

/** Key and certificate are in one file, so that they are replaced together. */
async function nodeKeyStore(cluster: Cluster, { host }: PlannedNode, days: number): Promise<string> {
  const { key, cert } = await issue(cluster, nodeName, [...new Set([host, "localhost", "127.0.0.1", "::1"])], days)
  return key + cert
}

const nodeFiles = async (
  cluster: Cluster,
  node: PlannedNode,
  days: number,
  users: string | undefined,
): Promise<Files> => ({
  "ca.pem": cluster.authority.cert,
  "node.pem": await nodeKeyStore(cluster, node, days),
  "server.properties": serverProperties(node, cluster, users),
})
