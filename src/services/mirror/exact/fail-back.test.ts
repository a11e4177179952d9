import assert from "node:assert/strict"
import { test } from "node:test"
import type { Acl } from "../../../client/admin/acls.js"
import { inTwoClusters, sourceNode } from "./fixtures/two-clusters.js"

const mayRead = (user: string, resourceName: string): Acl => ({
  principal: `User:${user}`,
  operation: "read",
  resourceType: "topic",
  resourceName,
  patternType: "literal",
  host: "*",
  permission: "allow",
})

test("a fail-back saves and removes the ACLs of its topics that the source lacks, and names those of other topics too", () =>
  inTwoClusters(
    async ({ t, source, copy, mirrors, interval }) => {
      const settings = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.jaas.config": 'PlainLoginModule required username="admin" password="admin-secret";',
        "mirror.metadata.refresh.interval.ms": "1000",
      }
      const [revoked, later, wide] = [mayRead("revoked", "orders"), mayRead("later", "orders"), mayRead("wide", "*")]
      await source.createTopic("own")
      await source.admin.createAcls([revoked, later, wide, mayRead("kept", "orders"), mayRead("own", "own")])
      await mirrors.alter("m", settings)
      await mirrors.start("m", { topics: ["orders"] })
      await interval()
      await mirrors.stop("m")
      await copy.admin.deleteAcls([revoked, wide])
      const back = source.admin.mirrors
      await back.create({ name: "back", settings: { ...settings, "bootstrap.servers": copy.bootstrap } })
      const notes = String((await back.start("back", { failBack: true })).failBackNotes)
      await copy.admin.deleteAcls([later])
      await interval()
      const users = (await source.admin.describeAcls()).map(({ principal }) => principal)
      assert.deepEqual(users.sort(), ["User:kept", "User:own", "User:wide"])
      assert.match(notes, /They stay.*User:wide/)
      const [, path] = /User:revoked.*? in (\S+\.json)/.exec(notes)!
      const file = await t.nodes.get(sourceNode)!.machine.env.disk.readFile(path!, 1 << 20)
      assert.deepEqual(JSON.parse(String(file)).acls, [revoked])
    },
    { isSecured: true },
  ))
