import java.util.Scanner;
import org.apache.spark.sql.SparkSession;

/** Runs each line of its input as Spark SQL, and prints a line with the rows or the error. */
public class Sql {
    public static void main(String[] args) {
        SparkSession spark = SparkSession.builder().master("local[1]").getOrCreate();
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            try {
                System.out.println(spark.sql(input.nextLine()).collectAsList());
            } catch (Exception error) {
                System.out.println("error: " + error.toString().replace('\n', ' '));
            }
        }
        spark.stop();
    }
}
