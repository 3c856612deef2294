package quoit_test

// These examples run against a cluster:
//
//	quoit dev --schema testdata/quoit.yaml -- go test -count=1 ./...

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	quoit "quoit.invalid/quoit.git/client/go"
)

var ctx = context.Background()

func connect() *quoit.Client {
	client, err := quoit.New(quoit.Config{})
	check(err)
	return client
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func Example() {
	client, err := quoit.New(quoit.Config{}) // the gateways in QUOIT_GATEWAY
	check(err)
	defer client.Close()
	shop := client.Bucket("shop")

	type User struct {
		Name string `json:"name"`
	}
	_, err = shop.Put(ctx, "user:1", User{"Ada"})
	check(err)

	var user User
	_, err = shop.Get(ctx, "user:1", &user)
	check(err)
	_, err = shop.Get(ctx, "user:2", nil)
	fmt.Println(user.Name, errors.Is(err, quoit.ErrNotFound))
	// Output: Ada true
}

// A rate limiter: the window begins with the first request, and later ones do not extend it.
func ExampleBucket_Increment() {
	shop := connect().Bucket("shop")
	for i := 0; i < 3; i++ {
		n, err := shop.Increment(ctx, "requests:ada", 1, quoit.TTL(time.Minute), quoit.KeepTTL())
		check(err)
		fmt.Println(n <= 2)
	}
	// Output:
	// true
	// true
	// false
}

func ExampleBucket_Patch() {
	shop := connect().Bucket("shop")
	_, err := shop.Put(ctx, "item:lamp", map[string]int{"stock": 3})
	check(err)

	takeTwo := quoit.Patch{Increment: map[string]any{"stock": -2}}
	result, err := shop.Patch(ctx, "item:lamp", takeTwo, quoit.Where("stock >= ?", 2), quoit.ReturnNew())
	check(err)
	_, err = shop.Patch(ctx, "item:lamp", takeTwo, quoit.Where("stock >= ?", 2))
	fmt.Println(string(result.Value), errors.Is(err, quoit.ErrConditionFailed))
	// Output: {"stock":1} true
}

// A second key keeps an email address unique.
func ExampleClient_Commit() {
	client := connect()
	shop := client.Bucket("shop")
	for _, id := range []string{"7", "8"} {
		_, err := client.Commit(ctx, []quoit.Op{
			shop.PutOp("customer:"+id, map[string]string{"email": "ada@example.com"}),
			shop.PutOp("email:ada@example.com", id, quoit.IfAbsent()),
		})
		if errors.Is(err, quoit.ErrConditionFailed) {
			fmt.Println(id, "is refused")
		} else {
			check(err)
		}
	}
	// Output: 8 is refused
}

func ExampleClient_Transact() {
	client := connect()
	shop := client.Bucket("shop")
	_, err := client.Batch(ctx, shop.PutOp("balance:ada", 100), shop.PutOp("balance:bob", 0))
	check(err)

	errTooPoor := errors.New("not enough money")
	pay := func(tx *quoit.Tx) error {
		var balance int
		if err := tx.Get(shop, "balance:ada", &balance); err != nil {
			return err
		}
		if balance < 70 {
			return errTooPoor
		}
		tx.Put(shop, "balance:ada", balance-70)
		tx.Do(shop.IncrementOp("balance:bob", 70))
		return nil
	}
	fmt.Println(client.Transact(ctx, pay))
	fmt.Println(client.Transact(ctx, pay))
	// Output:
	// <nil>
	// not enough money
}

func ExampleBucket_Scan() {
	shop := connect().Bucket("shop")
	for _, day := range []string{"01", "02", "03"} {
		_, err := shop.Put(ctx, "visits:ada", "on day "+day, quoit.SortKey(day))
		check(err)
	}
	records := shop.Scan(ctx, quoit.Range{Key: "visits:ada", Start: "02", Reverse: true})
	for records.Next() {
		var text string
		check(records.Value().Decode(&text))
		fmt.Println(text)
	}
	check(records.Err())
	// Output:
	// on day 03
	// on day 02
}

// A listing, newest first. A web page would send the token to the browser.
func ExampleClient_QueryPage() {
	client := connect()
	for i := 1; i <= 3; i++ {
		order := map[string]int{"total": 10 * i}
		_, err := client.Bucket("shop").Put(ctx, "orders:ada", order, quoit.SortKey(fmt.Sprintf("%06d", i)))
		check(err)
	}
	const newest = "SELECT total FROM shop WHERE _key = ? ORDER BY _sort DESC LIMIT 2"
	for token := ""; ; {
		page, err := client.QueryPage(ctx, token, newest, "orders:ada")
		check(err)
		var orders []struct{ Total int }
		check(page.Decode(&orders))
		fmt.Println(orders)
		if token = page.Next; token == "" {
			break
		}
	}
	// Output:
	// [{30} {20}]
	// [{10}]
}

func ExampleBucket_Watch() {
	shop := connect().Bucket("shop")
	watcher, err := shop.Watch(ctx, quoit.WatchOptions{Range: quoit.Range{Prefix: "price:"}})
	check(err)
	defer watcher.Close()

	_, err = shop.Put(ctx, "price:lamp", 40)
	check(err)
	for watcher.Next() {
		if event := watcher.Event(); event.Kind == quoit.EventPut {
			fmt.Println(event.Key, string(event.Value))
			break
		}
	}
	check(watcher.Err())
	// Output: price:lamp 40
}

// After an unknown outcome, find out what has happened before you write again.
func ExampleClient_Resolve() {
	client := connect()
	_, err := client.Bucket("shop").Increment(ctx, "sold:lamp", 1)

	var failure *quoit.Error
	if errors.Is(err, quoit.ErrOutcomeUnknown) && errors.As(err, &failure) && failure.IdempotencyKey != "" {
		done, err := client.Resolve(ctx, failure.IdempotencyKey)
		fmt.Println(done, err)
	}
}
