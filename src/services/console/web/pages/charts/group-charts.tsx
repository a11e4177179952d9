/** The chart of the lag of one group. */
import { Charts } from "./charts.js"

export const GroupCharts = ({ group }: { readonly group: string }) => <Charts of="group" name={group} />
