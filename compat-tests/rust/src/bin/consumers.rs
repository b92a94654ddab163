//! The consumer that chaos/consumers.ts describes, with Confluent's client for Rust.

use std::collections::{BTreeSet, HashMap};
use std::error::Error;
use std::time::Duration;

use confluent_kafka::common::serialization::StringDeserializer;
use confluent_kafka::consumer::{Consumer, ConsumerConfig, KafkaConsumer};
use tokio::sync::oneshot;

#[tokio::main]
async fn main() {
    let mut stops = HashMap::new();
    for line in std::io::stdin().lines().map_while(Result::ok) {
        let words: Vec<String> = line.split(' ').map(String::from).collect();
        if words[0] == "stop" {
            // Dropping the sender stops the job.
            stops.remove(&words[1]);
            continue;
        }
        let (stop, stopped) = oneshot::channel();
        stops.insert(words[1].clone(), stop);
        tokio::spawn(async move {
            let id = &words[1];
            match consume(&words, stopped).await {
                Ok(()) => println!("{id} stopped"),
                Err(error) => println!("{id} error {error}"),
            }
        });
    }
}

async fn consume(
    words: &[String],
    mut stopped: oneshot::Receiver<()>,
) -> Result<(), Box<dyn Error + Send + Sync>> {
    let [id, servers, mode, group, topic] = [1, 2, 3, 4, 5].map(|at| words[at].as_str());
    let automatic = mode == "auto" || mode == "latest";
    let reset = if mode == "latest" { mode } else { "earliest" };
    let settings = [
        ("bootstrap.servers", servers),
        ("group.id", group),
        ("group.protocol", "consumer"),
        ("auto.offset.reset", reset),
        ("enable.auto.commit", &automatic.to_string()),
    ]
    .map(|(key, value)| (key.to_string(), value.to_string()));
    let config = ConsumerConfig::new(&HashMap::from(settings))?;
    let text = StringDeserializer::default;
    let mut consumer = KafkaConsumer::<String, String>::new(config, text(), text())?;
    consumer
        .subscribe_with_topics(vec![topic.into()])
        .await?;
    let mut reported = BTreeSet::new();
    while stopped.try_recv() == Err(oneshot::error::TryRecvError::Empty) {
        let records = consumer.poll(Duration::from_millis(100)).await?;
        let held = consumer.assignment().into_iter();
        let held: BTreeSet<_> = held.map(|each| each.partition().to_string()).collect();
        if held != reported {
            println!("{id} assigned {}", Vec::from_iter(held.clone()).join(","));
            reported = held;
        }
        let must_commit = mode == "manual" && !records.is_empty();
        for record in records {
            println!("{id} record {} {}", record.partition(), record.offset());
        }
        if must_commit {
            consumer.commit_sync().await?;
        }
    }
    Ok(consumer.close().await?)
}
