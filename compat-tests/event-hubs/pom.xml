<?xml version="1.0" encoding="UTF-8"?>
<!-- Azure's SDK for Event Hubs. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla.compat</groupId>
  <artifactId>event-hubs</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>com.azure</groupId>
      <artifactId>azure-messaging-eventhubs</artifactId>
      <version>${sdk.version}</version>
    </dependency>
  </dependencies>
</project>
