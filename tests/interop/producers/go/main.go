// Runs the commands of producers_interop.py with franz-go or sarama.
//
//	go-producer franz-go|sarama BOOTSTRAP
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Separates the records, so that they are not sent in one batch.
const pause = 5 * time.Millisecond

type settings struct {
	bootstrap, topic string
	retries          int
	isTransactional  bool
}

type producer interface {
	// send returns the values that were delivered.
	send(first, end int) []int
	close()
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

type franzProducer struct {
	settings
	client *kgo.Client
}

func openFranz(s settings) producer {
	options := []kgo.Opt{kgo.SeedBrokers(s.bootstrap), kgo.DefaultProduceTopic(s.topic), kgo.RecordRetries(s.retries),
		kgo.ProducerLinger(0), kgo.MetadataMinAge(100 * time.Millisecond)} // by default, a retry waits for up to 5 s
	if s.isTransactional {
		options = append(options, kgo.TransactionalID(s.topic))
	}
	client, err := kgo.NewClient(options...)
	must(err)
	return franzProducer{s, client}
}

func (p franzProducer) send(first, end int) []int {
	ctx, delivered := context.Background(), []int{}
	if p.isTransactional {
		must(p.client.BeginTransaction())
	}
	for i := first; i < end; i++ {
		p.client.Produce(ctx, kgo.StringRecord(strconv.Itoa(i)), func(_ *kgo.Record, err error) {
			if err == nil {
				delivered = append(delivered, i)
			} else {
				log.Print(err)
			}
		})
		time.Sleep(pause)
	}
	must(p.client.Flush(ctx))
	if p.isTransactional {
		must(p.client.EndTransaction(ctx, kgo.TryCommit))
	}
	return delivered
}

func (p franzProducer) close() { p.client.Close() }

type saramaProducer struct {
	settings
	client sarama.AsyncProducer
}

func openSarama(s settings) producer {
	config := sarama.NewConfig()
	config.Version = sarama.V4_0_0_0
	config.Producer.Idempotent, config.Net.MaxOpenRequests = true, 1
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Retry.Max = s.retries
	if s.isTransactional {
		config.Producer.Transaction.ID = s.topic
	}
	client, err := sarama.NewAsyncProducer([]string{s.bootstrap}, config)
	must(err)
	return saramaProducer{s, client}
}

func (p saramaProducer) send(first, end int) []int {
	delivered := []int{}
	if p.isTransactional {
		must(p.client.BeginTxn())
	}
	for i := first; i < end; i++ {
		p.client.Input() <- &sarama.ProducerMessage{Topic: p.topic, Value: sarama.StringEncoder(strconv.Itoa(i)), Metadata: i}
		time.Sleep(pause)
	}
	for range end - first {
		select {
		case m := <-p.client.Successes():
			delivered = append(delivered, m.Metadata.(int))
		case err := <-p.client.Errors():
			log.Print(err)
		}
	}
	if p.isTransactional {
		must(p.client.CommitTxn())
	}
	return delivered
}

func (p saramaProducer) close() { must(p.client.Close()) }

func main() {
	open := map[string]func(settings) producer{"franz-go": openFranz, "sarama": openSarama}[os.Args[1]]
	var p producer
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		s, delivered := settings{bootstrap: os.Args[2]}, []int{}
		if _, err := fmt.Sscanf(in.Text(), "open %s %d %t", &s.topic, &s.retries, &s.isTransactional); err == nil {
			if p != nil {
				p.close()
			}
			p = open(s)
		} else {
			var first, end int
			_, err := fmt.Sscanf(in.Text(), "send %d %d", &first, &end)
			must(err)
			delivered = p.send(first, end)
		}
		must(json.NewEncoder(os.Stdout).Encode(delivered))
	}
}
