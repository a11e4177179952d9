export function TopicCharts({ topic }: { readonly topic: string }) {
  return <p>{topic}</p>
}
