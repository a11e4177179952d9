/** Checks an exact mirror between two clusters of `ottla security init`, with each kind of login at the source. */
import { readdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import type { MirrorDescription } from "../../src/client/admin/mirror-types.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { CreatedCluster, loopbackPlace, ottla, portOffsets } from "../security/created-cluster.js"
import { expect, expectEqual, repository, runOk } from "../work.js"

const as =
  ({ bootstrap, folder }: CreatedCluster) =>
  (line: string, input = ""): Promise<string> => {
    const login = ["-b", bootstrap, "--command-config", join(folder, "admin.properties")]
    return runOk(process.execPath, [join(repository, "dist/ottla.js"), ...line.split(" "), ...login], { input })
  }

export const securedMirror: Check = {
  name: "mirror-secured",
  about: "exact mirror with TLS, SASL and ACLs on both sides",
  needsBroker: false,
  async run() {
    const [east, west] = [new CreatedCluster([await loopbackPlace()]), new CreatedCluster([await loopbackPlace()])]
    const [source, copy] = [as(east), as(west)]
    try {
      await Promise.all([east.create(), west.create()])
      await source("produce orders", "a\nb\n")
      await source("consume orders --group g -o earliest --count 2")
      await copy(
        `mirror create east --source ${east.bootstrap} --source-config ${join(east.folder, "admin.properties")}`,
      )
      await copy("mirror start east")
      const describe = async (): Promise<MirrorDescription> => JSON.parse(await copy("mirror describe east -o json"))
      await until(
        "the records are copied",
        async () => (await describe()).mirroredTopics[0]?.partitions[0]?.mirroredOffset === 2,
      )

      await ottla("security", "add-client", "link", "--dir", east.folder)
      await source("acl allow User:CN=link --topic orders --operation read --operation describe-configs")
      await source("acl allow User:CN=link --group * --cluster --operation describe")
      const folder = join(east.folder, readdirSync(east.folder).find((name) => name.includes("link"))!)
      const { host, port } = east.places[0]!
      await copy(
        `mirror alter east --source ${host}:${port + portOffsets.broker} --source-config ${join(folder, "client.properties")}`,
      )
      rmSync(folder, { recursive: true })
      await source("produce orders", "c\n")
      const { settings } = await describe()
      expect(!/PRIVATE KEY|password/.test(JSON.stringify(settings)), "describe shows a secret")
      expectEqual([settings["security.protocol"], settings["sasl.jaas.config"]], ["SSL", null], "the new login")
      await copy("mirror promote east")
      expectEqual(await copy("consume orders --group g -o earliest --count 1"), "c\n", "the next record of the group")
      expect((await copy("acl list")).includes("User:CN=link"), "the ACLs are not copied")
      return "records, a group and ACLs, with SCRAM and then with a client certificate"
    } finally {
      await Promise.all([east.kill(), west.kill()])
    }
  },
}
