//! The producer that chaos/producers.ts describes, with Confluent's client for Rust. It runs one job.

use std::collections::HashMap;
use std::error::Error;
use std::io::stdin;
use std::time::{Duration, Instant};

use confluent_kafka::common::serialization::StringSerializer;
use confluent_kafka::producer::{KafkaProducer, Producer, ProducerConfig, ProducerRecord};
use tokio::task::{JoinSet, spawn_blocking};

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error + Send + Sync>> {
    let line = stdin().lines().next().ok_or("no job")??;
    let words: Vec<String> = line.split(' ').map(String::from).collect();
    let stop = spawn_blocking(|| stdin().lines().next().is_some());
    let settings = HashMap::from([("bootstrap.servers".to_string(), words[2].clone())]);
    let text = StringSerializer::default;
    let producer: KafkaProducer<String, String> =
        KafkaProducer::new(ProducerConfig::new(&settings)?, text(), text())?;
    let mut reports = JoinSet::new();
    for number in (0..).take_while(|_| !stop.is_finished()) {
        let (id, start) = (words[1].clone(), Instant::now());
        let key = Some((number % 12).to_string());
        let record = ProducerRecord::with_key(words[5].clone(), key, Some(number.to_string()));
        let sent = Producer::send(&producer, record).await?;
        reports.spawn(async move {
            let outcome = sent.get().await;
            let took = start.elapsed().as_millis();
            match outcome {
                Ok(_) => println!("{id} written {number} {took}"),
                Err(error) => println!("{id} failed {number} {took} {error}"),
            }
        });
        if number % 6 == 5 {
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    }
    reports.join_all().await;
    producer.close().await?;
    println!("{} stopped", words[1]);
    Ok(())
}
