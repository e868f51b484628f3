services:
  kafka:
    image: apache/kafka:4.3.0
    ports: ["9092:9092"]
