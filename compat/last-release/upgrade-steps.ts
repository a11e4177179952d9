/**
 * Lists the upgrade steps of the changelog that the programs of the last release need. A release empties the list.
 *
 * A step makes exactly the change that its line of the changelog asks of users:
 *
 *     { changelog: "A consumer with a group must say `from`", files: ["docs/build/consume.md", "README.md"],
 *       replace: 'group: "billing",', by: 'group: "billing", from: "latest",' },
 *
 * A step that renames or removes a documented name changes its line in `names.txt`, as the check prints it.
 */
import type { UpgradeStep } from "./apply-steps.js"

export const upgradeSteps: readonly UpgradeStep[] = []
