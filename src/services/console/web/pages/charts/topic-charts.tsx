/** The charts of one topic. */
import { Charts } from "./charts.js"

export const TopicCharts = ({ topic }: { readonly topic: string }) => <Charts of="topic" name={topic} />
