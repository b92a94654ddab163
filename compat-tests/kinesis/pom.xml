<?xml version="1.0" encoding="UTF-8"?>
<!-- The Kinesis module of the AWS SDK for Java, or the Kinesis Client Library. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla.compat</groupId>
  <artifactId>kinesis</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>${client.group}</groupId>
      <artifactId>${client.artifact}</artifactId>
      <version>${client.version}</version>
      <exclusions>
        <!-- Optional in KCL, and more than half of its download. -->
        <exclusion>
          <groupId>software.amazon.glue</groupId>
          <artifactId>*</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>2.0.20</version>
    </dependency>
  </dependencies>
</project>
