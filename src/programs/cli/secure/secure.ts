/** Runs the commands of `ottla security`. They only read and write files, and do not connect to a cluster. */
import { randomBytes, X509Certificate } from "node:crypto"
import { join, normalize } from "node:path"
import { shellWord } from "../../../core/base/shell-word.js"
import { isLoopbackHost } from "../../../core/config/http-listeners.js"
import { SecuritySettingError } from "../../../core/security/settings.js"
import {
  createAuthority,
  expiryMs,
  issueCertificate,
  type KeyAndCertificate,
} from "../../../core/security/tls/issue-certificates.js"
import { CommandError, NotFoundError, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { printLines } from "../output.js"
import { runToExitCode } from "../../command/session.js"
import {
  type Cluster,
  createFolder,
  type Files,
  nodesText,
  readCluster,
  readProperties,
  replaceFile,
} from "./cluster-folder.js"
import { inherit, settingsOf, withSettings } from "./node-settings.js"
import { addressesOf, addressOf, nextNode, type PlannedNode, planNodes, votersOf } from "./nodes.js"
import {
  adminProperties,
  clientProperties,
  controllerSettings,
  initialUsers,
  nodeName,
  serverProperties,
} from "./settings-files.js"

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
const votersSetting = "controller.quorum.voters"
/** Only for a new cluster. A node that is added gets the setting if the others have it. */
const balancerLines =
  "\n# The cluster moves replicas to new nodes and replaces lost ones.\nottla.balancer.enable=true\n"
const usersSetting = "ottla.initial.users"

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
        files[join(folderOf(node), file)] = file === "server.properties" ? text + balancerLines : text
    createFolder(normalize(out), files)
    return [
      `Created the files of a cluster with ${nodes.length === 1 ? "one node" : `${nodes.length} nodes`} in ${out}.`,
      "",
      ...startLines(out, nodes),
      "A node runs one broker, which uses one core. For more, set ottla.node.brokers in its server.properties.",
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

export const addNode = (io: Io, flags: Flags & { readonly controller: boolean }, host: string): Promise<number> =>
  report(io, async () => {
    const { dir, days } = flags
    const before = readCluster(dir)
    const node = { ...nextNode(before.nodes, host), isController: flags.controller }
    const cluster = { ...before, nodes: [...before.nodes, node] }
    const others = before.nodes.flatMap((other) => {
      const text = readProperties(settingsPath(dir, other))
      if (text === undefined) return []
      return [{ present: settingsOf(text), generated: settingsOf(serverProperties(other, before, undefined)) }]
    })
    const files = await nodeFiles(cluster, node, days, initialUsersIn(dir, before.nodes))
    const { text, copied, undecided } = inherit(files["server.properties"]!, others)
    createFolder(join(dir, folderOf(node)), { ...files, "server.properties": text })
    const path = settingsPath(dir, node)
    return [
      `Created ${join(dir, folderOf(node))}.`,
      ...(copied.length > 0 ? [`It has these settings of the other nodes: ${copied.join(", ")}.`] : []),
      ...(undecided.length > 0
        ? [`These differ from node to node, so check them in ${path}: ${undecided.join(", ")}.`]
        : []),
      others.length === 0
        ? `The files of the other nodes are not in ${dir}. Add the settings that you have given them, such as those of an object store, to ${path}.`
        : `Settings that the other nodes have only outside ${dir}, such as those of an object store, must be added to ${path}.`,
      ...saveNodes(dir, before.nodes, cluster.nodes),
      ...startLines(dir, [node]),
      ...(node.isController ? asVoter(cluster.nodes) : []),
      settingsOf(text).get("ottla.balancer.enable") === "true"
        ? "The cluster gives it its share of the partitions."
        : "`ottla cluster balance` then gives it its share of the partitions.",
    ]
  })

export const makeController = (io: Io, { dir }: Pick<Flags, "dir">, id: number): Promise<number> =>
  report(io, async () => {
    const { nodes: before } = readCluster(dir)
    const node = nodeOf(before, id)
    if (node.isController) throw new CommandError(`node ${id} is a controller already`)
    const nodes = before.map((each) => (each === node ? { ...node, isController: true } : each))
    const path = settingsPath(dir, node)
    const text = readProperties(path)
    if (text === undefined) throw new NotFoundError(`${path} does not exist; copy it from ${node.host} first`)
    const changes = controllerSettings(node, settingsOf(text)).set(votersSetting, votersOf(nodes))
    const users = initialUsersIn(dir, before)
    replaceFile(path, withSettings(text, new Map([...changes, [usersSetting, users]])))
    return [
      `Changed ${path}. If node ${id} runs in a copy of its folder, set these lines there:`,
      ...[...changes].map(([name, value]) => `  ${name}=${value}`),
      ...saveNodes(dir, before, nodes),
      `Restart node ${id} by hand. \`ottla cluster rolling-restart\` refuses while another node is down.`,
      ...asVoter(nodes),
    ]
  })

export const removeNode = (io: Io, { dir }: Pick<Flags, "dir">, id: number): Promise<number> =>
  report(io, async () => {
    const { nodes: before } = readCluster(dir)
    const node = nodeOf(before, id)
    const nodes = before.filter((each) => each !== node)
    if (!nodes.some(({ isController }) => isController))
      throw new CommandError(
        `node ${id} is the only controller; first run \`ottla security make-controller\` for another node`,
      )
    return [
      `Removed node ${id} from the files in ${dir}. If \`ottla cluster brokers\` still lists it, go on with \`ottla cluster drain-node ${id}\`.`,
      ...saveNodes(dir, before, nodes),
      `Give applications and profiles these bootstrap addresses: ${addressesOf(nodes, "CLIENT")}`,
      `When it has left the cluster, delete ${join(dir, folderOf(node))} and its copy on ${node.host}: node.pem gives full access until it expires.`,
    ]
  })

function nodeOf(nodes: readonly PlannedNode[], id: number): PlannedNode {
  const node = nodes.find((each) => each.id === id)
  if (node === undefined)
    throw new NotFoundError(`there is no node ${id}; there are ${nodes.map((each) => each.id).join(", ")}`)
  return node
}

/** Any controller can be the first active one, which creates the users. */
const initialUsersIn = (dir: string, nodes: readonly PlannedNode[]): string | undefined =>
  nodes
    .map((node) => settingsOf(readProperties(settingsPath(dir, node)) ?? "").get(usersSetting))
    .find((users) => users !== undefined)

/** Stores a changed list of nodes, also in the settings that are derived from it. Returns what is left to do. */
function saveNodes(dir: string, before: readonly PlannedNode[], nodes: readonly PlannedNode[]): string[] {
  const update = (path: string, name: string, value: string): void => {
    const text = readProperties(path) ?? ""
    if ((settingsOf(text).get(name) ?? value) !== value) replaceFile(path, withSettings(text, new Map([[name, value]])))
  }
  const voters = votersOf(nodes)
  const hasOtherVoters = voters !== votersOf(before)
  if (hasOtherVoters) for (const node of nodes) update(settingsPath(dir, node), votersSetting, voters)
  const admin = join(dir, "admin.properties")
  // The operator may have given it the address of a load balancer.
  if (settingsOf(readProperties(admin) ?? "").get("bootstrap.servers") === addressesOf(before, "CLIENT"))
    update(admin, "bootstrap.servers", addressesOf(nodes, "CLIENT"))
  replaceFile(join(dir, "nodes.json"), nodesText(nodes))
  if (!hasOtherVoters) return []
  return [
    `The other nodes need this line at their next start, and no restart for it. Their files in ${dir} have it; set it in copies too:`,
    `  ${votersSetting}=${voters}`,
  ]
}

function asVoter(nodes: readonly PlannedNode[]): string[] {
  const ids = nodes.filter(({ isController }) => isController).map(({ id }) => id)
  const count = ids.length
  const even = `The files now list ${count} voters (${ids.join(", ")}), which survive no more failures than ${count - 1}. If one has left the cluster, run \`ottla security remove-node ID\`. To remove one, begin with \`ottla cluster drain-node ID\`.`
  return ["It becomes a voter by itself, which `ottla cluster quorum` shows.", ...(count % 2 === 0 ? [even] : [])]
}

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

const settingsPath = (dir: string, node: PlannedNode): string => join(dir, folderOf(node), "server.properties")

const expiryDate = (days: number): string => new Date(expiryMs(Date.now(), days)).toISOString().slice(0, 10)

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
  if (expiryMs(nowMs, days) > Date.parse(validTo))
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
