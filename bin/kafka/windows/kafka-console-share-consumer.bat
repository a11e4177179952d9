@echo off
rem Runs Ottla's version of Kafka's tool kafka-console-share-consumer.bat, with its usual flags.
node "%~dp0..\..\..\dist\ottla.js" kafka console-share-consumer %*
