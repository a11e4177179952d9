/**
 * Measures how fast an ordinary principal produces to a broker with 100,000 ACLs, and to one without an authorizer.
 *
 * Both brokers run at the same time and get short loads in turns, because the difference is smaller than the changes of
 * a machine within a minute. Only Ottla is measured.
 */
import { join } from "node:path"
import { aclOf } from "../../src/broker/requests/access/fixtures/acl-text.js"
import { standardAuthorizer } from "../../src/core/config/security.js"
import { createAcls } from "../../src/core/protocol/messages/create-acls.js"
import type { WireClient } from "../../verify/harness/wire-client.js"
import { alternate, type Context, onFreshServer, warm } from "../context.js"
import { inPhase } from "../measure.js"
import { median } from "../../verify/harness/statistics.js"
import { type Server, withCpu } from "../systems.js"
import { partitions } from "./stream.js"

const aclCount = 100_000
const recordBytes = 1000
const turns = 10
/** The cluster has no ACL, so the principal can create ACLs and topics. The topic of the load has ACLs. */
const settings = [`authorizer.class.name=${standardAuthorizer}`, "allow.everyone.if.no.acl.found=true"]

export async function acls(context: Context): Promise<void> {
  const other = { ...context, directory: join(context.directory, "acls") }
  await alternate(
    context,
    "acls",
    (system) =>
      onFreshServer(context, system.with({ settings: ["authorizer.class.name="] }), (open, openClient) =>
        onFreshServer(other, system.with({ settings }), async (guarded, client) => {
          for (const each of [openClient, client]) await each.createTopic("load", partitions)
          await addAcls(client)
          await compare(context, [open, guarded])
        }),
      ),
    context.systems.slice(0, 1),
  )
}

/** Other users on the same topic, the same user on other topics, and prefixes. */
async function addAcls(client: WireClient): Promise<void> {
  const kinds = [
    (n: number) => aclOf(`user-${n}`, "allow read topic load"),
    (n: number) => aclOf("ANONYMOUS", `allow write topic topic-${n}`),
    (n: number) => aclOf(`user-${n % 1000}`, `allow all topic ${n}*`),
    (n: number) => aclOf(`user-${n % 1000}`, `deny read group group-${n}`),
  ]
  const creations = Array.from({ length: aclCount }, (_, n) =>
    n === 0 ? aclOf("ANONYMOUS", "allow write topic lo*") : kinds[n % kinds.length]!(n),
  )
  const { results } = await client.request(createAcls, 3, { creations })
  const failed = results.find(({ errorCode }) => errorCode !== 0)
  if (failed !== undefined) throw new Error(`CreateAcls: ${failed.errorMessage}`)
}

async function compare(context: Context, servers: readonly [open: Server, guarded: Server]): Promise<void> {
  const records = context.quick ? 200_000 : 500_000
  const bytes = records * recordBytes
  const produce = ({ port }: Server) =>
    context.generator.produce({ port, topic: "load", partitions, records, recordBytes })
  // The code is compiled, and the garbage of creating the ACLs is collected.
  for (const server of [...servers, ...servers]) await produce(server)
  const sides = servers.map((server) => ({ server, rates: [] as number[], cpu: 0 }))
  for (let turn = 0; turn < turns; turn++)
    for (const side of turn % 2 === 0 ? sides : [...sides].reverse()) {
      warm(context, bytes)
      const phase = { row: side === sides[0] ? "produce-no-acls" : "produce-acls", bytes }
      const { result, cpu } = await inPhase(context, phase, () => withCpu(side.server, () => produce(side.server)))
      side.rates.push(result.rate)
      side.cpu += cpu ?? Number.NaN
    }
  const [open, guarded] = sides.map(({ rates, cpu }) => ({ rate: median(rates)!, cpu }))
  context.samples.addLoad("produce-no-acls", "ottla", open!.rate, open!.cpu, turns * bytes)
  context.samples.addLoad("produce-acls", "ottla", guarded!.rate, guarded!.cpu, turns * bytes)
  context.samples.add(
    "produce-acls/ratio",
    "ottla",
    median(sides[1]!.rates.map((rate, turn) => rate / sides[0]!.rates[turn]!)),
  )
}
