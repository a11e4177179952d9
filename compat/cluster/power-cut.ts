/**
 * `npm run compat -- cluster-power-cut --cuts 50`: cuts the power of one, two or all of three nodes under load, and
 * checks that no acknowledged record is lost.
 *
 * The nodes run on simulated disks that lose unsynced data. This file only creates the disks and selects the faults.
 * `disk-faults.ts` defines the faults, and `rounds.ts` runs the nodes, the load and the checks. `--faults` selects
 * other faults: `dead-disk` (a disk fails while its node runs) and `full-disk`.
 */
import { positive } from "../options.js"
import { ForgetfulDisk } from "../power-cut/forgetful-disk.js"
import { nodeCount } from "../../verify/harness/cluster.js"
import { diskFaults } from "./disk-faults.js"
import { playRounds } from "./rounds.js"

export async function clusterPowerCut(options: Readonly<Record<string, string>>): Promise<boolean> {
  const plan = {
    name: "cluster-power-cut",
    rounds: positive(options, "cuts", 50),
    faults: diskFaults,
    usual: ["power-one", "power-pair", "power-all"],
    async disks(seed: () => number) {
      const disks: ForgetfulDisk[] = []
      while (disks.length < nodeCount) disks.push(await ForgetfulDisk.create(seed()))
      return disks
    },
  }
  return (await playRounds(plan, options)).isClean
}
