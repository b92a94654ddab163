/** The controller's view of the module that opens the partitions of this broker (`replica`). */
export interface PartitionsReady {
  /**
   * Resolves when all partitions of the topic on this broker can be written and
   * read. Rejects with `KafkaError` if one cannot be opened or the topic is deleted.
   */
  whenReady(topicId: string): Promise<void>
}
